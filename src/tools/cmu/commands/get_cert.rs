//! The `getCert` command.

use crate::tools::cmu::failure::print_failure;
use crate::tools::cmu::fan_out::read::send_to_all;
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor};
use crate::tools::grammar::{Argument, Kind, Permission};
use crate::tools::outcome::Origin;
use crate::tools::sdk3::{OutputFile, certificate_kind};
use protocol::certificate::{CertificateKind, GetCertificate};

pub(super) static COMMAND: Command = Command {
    name: "getCert",
    intent: Intent::Read,
    arguments: &[FILE, TYPE],
    summary: "Write an HSM's certificate to a file (server mode)",
    description: "\
Writes one of the server's certificates to a file in PEM, replacing its contents. The types are:

1: the manufacturer's CA, which hsmd creates with the cluster

2: the HSM's hardware, signed by 1

4: the owner's CA (customerCA.crt)

8: the cluster's key, signed by 4

16: the cluster's key, signed by 2

An HSM in an uninitialized cluster has neither 4 nor 8. In limited commands mode, the server that sends the
certificate is not authenticated.",
    example: "getCert /tmp/PO.crt 4",
    successor: Successor::CERTIFICATES,
    permission: Some(Permission::of::<GetCertificate>().in_server_mode()),
    build: |args| {
        let file = OutputFile::parse(args, &FILE)?;
        let kind = certificate_kind(args, &TYPE)?;
        Ok(Box::new(GetCert { file, kind }))
    },
};

const FILE: Argument = Argument::word("file-name", Kind::File);
const TYPE: Argument = Argument::word("certificate-type", Kind::Number);

struct GetCert {
    file: OutputFile,
    kind: CertificateKind,
}

impl Action for GetCert {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        // A saved session (a transcript) is compared with later runs. Record that the result depends on the cluster.
        session.result.record_origin(Origin::Cluster);
        if session.pinned.is_none() {
            return Err(Stop::not_in_server_mode());
        }
        // In server mode there is only one response.
        for (number, response) in send_to_all(session, GetCertificate { kind: self.kind })? {
            match response {
                Ok(certificate) => {
                    // A server that is not authenticated can send anything, so save only a well-formed certificate.
                    let certificate =
                        certificate.checked().map_err(|error| Stop::failed(error.to_string()))?;
                    self.file.write(&certificate.pem())?
                }
                Err(failure) => {
                    print_failure(session, COMMAND.name, number, &failure);
                    return Err(Stop::Servers);
                }
            };
        }
        session.console.print("getCert Success\n");
        Ok(())
    }
}
