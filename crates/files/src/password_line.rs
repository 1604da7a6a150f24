//! Reads single lines, such as passwords, from files and pipes.

use std::fs::File;
use std::io::{self, IsTerminal, Read, Seek};
use std::os::fd::RawFd;
use std::os::unix::fs::FileExt;
use std::path::Path;

use filedescriptor::FileDescriptor;
use zeroize::Zeroizing;

use super::access_log::note_descriptor;
use super::decoder::{Decoder, decode_lossily, valid_line};
use super::descriptor::refuse_unless_inherited;
use super::pipe::await_data;
use super::{AccessError, lines};

/// The limit on a line's length, in bytes.
const MAX_LINE: usize = 1024;

/// How much of a file [`read_only_line`] examines, in bytes. A longer file counts as having several lines.
const MAX_FILE: usize = 64 * 1024;

/// Reads the first line of a file, or the next line of a pipe, and blocks until that has arrived. Trailing spaces are
/// kept.
///
/// # Errors
///
/// Fails if the line is missing, empty, too long or not text, or if the path is a terminal.
pub fn read_line(path: &str) -> Result<Zeroizing<String>, AccessError> {
    let mut file = super::open(path)?;
    // On macOS, a path such as `/dev/fd/3` shares its position with the descriptor.
    if file.metadata()?.is_file() {
        file.rewind()?;
    }
    next_line(file)
}

/// Works like [`read_line`], for a new password. The first of several lines may be a comment, or the public header of an
/// encrypted file, so a regular file must have no other line that is not blank.
///
/// # Errors
///
/// Fails as [`read_line`] does, and if a regular file has another line.
pub fn read_only_line(path: &str) -> Result<Zeroizing<String>, AccessError> {
    let mut file = super::open(path)?;
    if file.metadata()?.is_file() {
        file.rewind()?;
        // A growing vector would leave copies of the password in freed memory.
        let mut content = Zeroizing::new(Vec::with_capacity(MAX_FILE + 1));
        (&file).take(MAX_FILE as u64 + 1).read_to_end(&mut content)?;
        let line_count = lines(&decode_lossily(&content)).filter(|line| !line.trim().is_empty()).count();
        if line_count > 1 || content.len() > MAX_FILE {
            return Err(AccessError::SeveralLines);
        }
        file.rewind()?;
    }
    next_line(file)
}

/// Reads the next line of a descriptor that the program has inherited, and advances it as the shell's `read` does. So
/// the next program that gets the descriptor reads the line after it.
///
/// # Errors
///
/// Fails as [`read_line`] does, and if the program was not given the descriptor.
pub fn read_descriptor_line(number: u32) -> Result<Zeroizing<String>, AccessError> {
    refuse_unless_inherited(Path::new(&format!("/dev/fd/{number}")))?;
    note_descriptor();
    let descriptor = RawFd::try_from(number).map_err(io::Error::other)?;
    // On Linux, opening that path would start a regular file at its beginning.
    next_line(FileDescriptor::dup(&descriptor).and_then(|copy| copy.as_file()).map_err(io::Error::other)?)
}

fn next_line(mut file: File) -> Result<Zeroizing<String>, AccessError> {
    if file.is_terminal() {
        return Err(AccessError::Terminal);
    }

    let mut head = [0; 2];
    if file.metadata()?.is_file() {
        file.read_at(&mut head, 0)?;
    }
    let mut decoder = Decoder::continuing(&head);

    // A byte yields at most three bytes of text. A growing string would leave copies of the line in freed memory.
    let mut line = Zeroizing::new(String::with_capacity(4 * MAX_LINE));
    let mut length = 0;
    // Read unbuffered, so that the next reader of the same pipe gets the next line.
    let mut byte = Zeroizing::new([0]);
    while !line.ends_with('\n') && read_blocking(&mut file, &mut *byte)? > 0 {
        if length > MAX_LINE {
            return Err(AccessError::TooLarge(MAX_LINE as u64));
        }
        length += 1;
        line.push_str(&decoder.push(&*byte));
    }
    line.push_str(&decoder.finish(&[]));

    let line = valid_line(line.trim_suffix('\n'))?;
    let line = line.trim_suffix('\r');
    if line.is_empty() {
        return Err(AccessError::Empty);
    }
    Ok(Zeroizing::new(line.to_owned()))
}

/// Reads from a file, and waits for data even if the program that passed the descriptor has made it non-blocking. That
/// mode is shared with the other program, so it must not be changed.
fn read_blocking(file: &mut File, buffer: &mut [u8]) -> io::Result<usize> {
    loop {
        match file.read(buffer) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => await_data(file)?,
            result => return result,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::os::fd::AsRawFd;

    use super::{AccessError, read_descriptor_line, read_line, read_only_line};

    /// Returns all lines of a file with this content.
    fn lines(content: &[u8]) -> Vec<String> {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("password").to_str().unwrap().to_owned();
        std::fs::write(&path, content).unwrap();
        let file = std::fs::File::open(&path).unwrap();
        let number = file.as_raw_fd().try_into().unwrap();
        let lines: Vec<String> =
            std::iter::from_fn(|| Some(read_descriptor_line(number).ok()?.to_string())).collect();
        assert_eq!(read_line(&path).ok().as_deref(), lines.first());
        lines
    }

    #[test]
    fn a_line_is_the_same_however_it_was_saved() {
        let utf16 = |unit: fn(u16) -> [u8; 2]| {
            // U+0A00 contains the byte of a newline.
            "\u{feff}öne\u{a00}\r\ntwo".encode_utf16().flat_map(unit).collect::<Vec<u8>>()
        };
        for content in [
            "öne\u{a00}\ntwo\n".into(),
            "öne\u{a00}\r\ntwo\r\n".into(),
            "\u{feff}öne\u{a00}\ntwo".into(),
            utf16(u16::to_le_bytes),
            utf16(u16::to_be_bytes),
        ] {
            assert_eq!(lines(&content), ["öne\u{a00}", "two"], "{content:x?}");
        }
        assert_eq!(lines(b" blanks count \t\n"), [" blanks count \t"]);
    }

    #[test]
    fn a_file_for_a_new_password_has_one_line_besides_blank_ones() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let read = |content: &[u8]| {
            std::fs::write(&file, content).unwrap();
            read_only_line(file.path().to_str().unwrap())
        };
        let utf16 = |text: &str| Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));

        for content in
            [b"#secret1", &b"#secret1\n"[..], b"#secret1\r\n\r\n \t\n", &utf16("\u{feff}#secret1\r\n\r\n")]
        {
            assert_eq!(*read(content).unwrap(), "#secret1", "{content:x?}");
        }
        for content in [
            &b"#comment\nsecret12\n"[..],
            b"$ANSIBLE_VAULT;1.1;AES256\n3662\n",
            b"-----BEGIN PGP MESSAGE-----\n\njA0E\n",
            b"age-encryption.org/v1\n\xff\x00",
            &utf16("\u{feff}one\r\ntwo"),
            &[&b"secret12"[..], &[b'\n'; 100_000], b"more"].concat(),
        ] {
            assert!(matches!(read(content), Err(AccessError::SeveralLines)), "{:x?}", &content[..8]);
        }
    }

    #[test]
    fn a_line_has_1024_bytes_at_most() {
        assert_eq!(lines(&[&[b'x'; 1024], b"\n".as_slice()].concat()), ["x".repeat(1024)]);
        assert_eq!(lines(&[b'x'; 1024]), ["x".repeat(1024)]);
        assert!(lines(&[&[b'x'; 1025], b"\n".as_slice()].concat()).is_empty());
    }
}
