//! The `getCert` command, which writes one of an HSM's certificates to a file.

use crate::tools::grammar::{Argument, Kind, Permission};
use crate::tools::kmu::frame::line;
use crate::tools::kmu::stop::{CommandOutput, Stop};
use crate::tools::kmu::{Action, Code, Command, Intent, Session, Successor};
use crate::tools::outcome::Origin;
use crate::tools::sdk3::{OutputFile, certificate_kind};
use protocol::certificate::{CertificateKind, GetCertificate};

pub(super) static COMMAND: Command = Command {
    name: "getCert",
    intent: Intent::Read,
    arguments: &[FILE, TYPE],
    summary: "Gets Partition Certificates stored on HSM",
    description: "\
Writes a certificate from the first HSM that responds to a file in PEM, replacing its contents. An HSM in an
uninitialized cluster has neither type 4 nor type 8.",
    example: "getCert -f userRoot.crt -s 4",
    successor: Successor::CERTIFICATES,
    permission: Some(Permission::of::<GetCertificate>()),
    build: |args| {
        let file = OutputFile::parse(args, &FILE)?;
        let kind = certificate_kind(args, &TYPE)?;
        Ok(Box::new(GetCert { file, kind }))
    },
};

const FILE: Argument =
    Argument::flag("-f", "file-name", Kind::File, "File name").help("file to write the certificate to");
const TYPE: Argument = Argument::flag("-s", "certificate-type", Kind::Number, "Certificate type").help(
    "1 = manufacturer's CA, 2 = hardware, signed by 1, 4 = owner's CA, 8 and 16 = cluster's key, signed by 4 and 2",
);

struct GetCert {
    file: OutputFile,
    kind: CertificateKind,
}

impl Action for GetCert {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        session.result.record_origin(Origin::Cluster);
        let reply = session.first_reply(GetCertificate { kind: self.kind });
        let certificate = reply.map_err(failed)?;
        // Check that the HSM has sent exactly one X.509 certificate, because users trust the file that they get.
        let certificate = certificate.checked().map_err(|error| Stop::Failed(line(&error.to_string())))?;
        self.file.write(&certificate.pem()).map_err(|error| Stop::Failed(line(&error.to_string())))?;
        Ok(format!("\nCfm3GetCert() returned 0 :{}\n", Code::SUCCESS.meaning()))
    }
}

/// Returns the failure in AWS's wording, including the misspelling "erro".
fn failed(code: Code) -> Stop {
    Stop::Failed(format!("\nCfm3GetCert() failed with erro code {} :{}\n", code.0, code.meaning()))
}
