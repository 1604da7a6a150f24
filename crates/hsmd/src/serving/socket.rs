//! The control socket, through which a command reaches a running server on the same machine. This module has the
//! server's side and the client's.
//!
//! The socket is a Unix socket in a directory that only its owner can enter. Each connection carries one request,
//! which ends when the client shuts down its side, and one response. Both messages are encoded with postcard.

use std::fs::File;
use std::future::Future;
use std::io::{self, Read, Write};
use std::net::Shutdown;
use std::os::fd::AsRawFd;
use std::os::unix::fs::symlink;
use std::os::unix::net;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use rustix::io::Errno;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tempfile::TempPath;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{UnixListener, UnixStream};
use tokio::time::{sleep, timeout};
use tokio_util::sync::{CancellationToken, DropGuard};
use zeroize::Zeroizing;

use crate::storage::file_system;
use files::FileId;
use files::layout::CONTROL_SOCKET;

/// The maximum length of a socket's path on macOS, in bytes. Linux allows four more.
const MAX_PATH: usize = 103;

/// How long a client may take to send its request, and to read the response.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The maximum size of a request, in bytes.
const MAX_REQUEST: u64 = 4096;

/// A listening socket. Dropping it removes its file.
pub struct Socket {
    listener: UnixListener,
    path: PathBuf,
    file: Option<FileId>,
}

/// An encoded response, and what is to follow it.
pub(super) struct Response {
    pub(super) bytes: Zeroizing<Vec<u8>>,
    /// A guard that is dropped once the response has been sent, or could not be sent.
    pub(super) afterwards: Option<DropGuard>,
}

impl From<Zeroizing<Vec<u8>>> for Response {
    fn from(bytes: Zeroizing<Vec<u8>>) -> Self {
        Self { bytes, afterwards: None }
    }
}

impl Socket {
    /// Listens in a directory that this process has locked. The lock proves that an existing socket file is
    /// left over from a process that was killed, so it is safe to replace that file.
    pub fn listen(directory: &Path) -> io::Result<Self> {
        let path = directory.join(CONTROL_SOCKET);
        // Loses nothing: the socket of a killed process holds no data.
        match std::fs::remove_file(&path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            Ok(()) | Err(_) => {}
        }
        // The socket's own mode depends on the umask. The directory's mode, 0700, is what protects it.
        let listener = with_socket_path(directory, UnixListener::bind).map_err(explain_bind_error)?;
        Ok(Self { listener, file: FileId::of(&path), path })
    }

    /// Serves requests until `stop` is cancelled. `handler` gets a decoded request, and returns a response from
    /// [`encode`]. If it returns `None`, the connection is closed without a response.
    pub async fn serve<Q, A>(self, handler: impl Fn(Q) -> A + Clone + Send + 'static, stop: CancellationToken)
    where
        Q: DeserializeOwned + Send,
        A: Future<Output = Option<Zeroizing<Vec<u8>>>> + Send,
    {
        self.respond(move |request| handler(request).map(|bytes| bytes.map(Response::from)), stop).await;
    }

    /// Like [`serve`](Self::serve), for a handler that returns a [`Response`].
    pub(super) async fn respond<Q, A>(
        self,
        handler: impl Fn(Q) -> A + Clone + Send + 'static,
        stop: CancellationToken,
    ) where
        Q: DeserializeOwned + Send,
        A: Future<Output = Option<Response>> + Send,
    {
        loop {
            let accepted = tokio::select! {
                accepted = self.listener.accept() => accepted,
                () = stop.cancelled() => return,
            };
            let Ok((stream, _)) = accepted else {
                // Most likely out of file descriptors: wait until one is closed, instead of spinning.
                sleep(Duration::from_millis(100)).await;
                continue;
            };
            // Use a task for each client, so that a slow one delays no other.
            let handler = handler.clone();
            tokio::spawn(stop.clone().run_until_cancelled_owned(async move {
                // A client that is slow or gone will notice the incomplete response itself.
                let _ = serve_connection(stream, handler).await;
            }));
        }
    }
}

/// Replaces the error with which a file system rejects all sockets by one that names this cause, and the remedy.
fn explain_bind_error(error: io::Error) -> io::Error {
    // The two codes are equal on Linux, but not on macOS.
    if Errno::from_io_error(&error).is_some_and(|code| [Errno::OPNOTSUPP, Errno::NOTSUP].contains(&code)) {
        io::Error::new(io::ErrorKind::Unsupported, file_system::explain_unsuitable("cannot hold a socket"))
    } else {
        error
    }
}

async fn serve_connection<Q, A>(mut stream: UnixStream, handler: impl Fn(Q) -> A) -> io::Result<()>
where
    Q: DeserializeOwned,
    A: Future<Output = Option<Response>>,
{
    let mut request = Vec::new();
    timeout(TIMEOUT, (&mut stream).take(MAX_REQUEST).read_to_end(&mut request)).await??;
    let request = postcard::from_bytes(&request).map_err(|_| io::ErrorKind::InvalidData)?;
    let Response { bytes, afterwards } = handler(request).await.ok_or(io::ErrorKind::InvalidData)?;
    let send = async {
        stream.write_all(&bytes).await?;
        stream.shutdown().await
    };
    let sent = timeout(TIMEOUT, send).await;
    drop(afterwards);
    sent?
}

/// Encodes a response.
pub fn encode(response: &impl Serialize) -> Option<Zeroizing<Vec<u8>>> {
    postcard::to_vec(response).ok().map(Zeroizing::new)
}

impl Drop for Socket {
    fn drop(&mut self) {
        // If the directory has been moved away, the path may now lead to the socket of another HSM.
        if FileId::of(&self.path) == self.file {
            // Loses nothing: `listen` has created this file. If the removal fails, the next start replaces the file.
            let _ = std::fs::remove_file(&self.path);
        }
    }
}

/// Returns whether a process is listening in the directory.
pub fn is_served(directory: &Path) -> io::Result<bool> {
    Ok(connect(directory)?.is_some())
}

/// Sends a request to the process that is listening in the directory. Returns `None` if there is none.
///
/// # Errors
///
/// Fails if the process does not respond in time.
pub fn request<T: DeserializeOwned>(
    directory: &Path,
    request: &impl Serialize,
    timeout: Duration,
) -> io::Result<Option<T>> {
    request_with(directory, request, timeout, |stream| {
        let mut bytes = Zeroizing::new(Vec::new());
        stream.read_to_end(&mut bytes)?;
        postcard::from_bytes_exact(&bytes).map_err(|_| version_mismatch())
    })
}

/// Works like [`request`], for a response that is a long string of bytes. The bytes are read straight into a buffer of
/// their size. A growing buffer and its decoded copy would together take three times as much memory.
pub(super) fn request_bytes(
    directory: &Path,
    request: &impl Serialize,
    timeout: Duration,
) -> io::Result<Option<Bytes>> {
    request_with(directory, request, timeout, |stream| {
        // The response begins with its length, which postcard writes in at most five bytes. The buffer also takes the
        // bytes that have been read beyond the length.
        let mut head = [0; 5];
        stream.read_exact(&mut head)?;
        let (length, start) = postcard::take_from_bytes::<u32>(&head).map_err(|_| version_mismatch())?;
        let mut bytes = vec![0; length as usize];
        Read::chain(start, stream).read_exact(&mut bytes)?;
        Ok(bytes.into())
    })
}

fn request_with<T>(
    directory: &Path,
    request: &impl Serialize,
    timeout: Duration,
    read_response: impl FnOnce(&mut net::UnixStream) -> io::Result<T>,
) -> io::Result<Option<T>> {
    let Some(mut stream) = connect(directory)? else { return Ok(None) };
    let response = send(&mut stream, request, timeout).and_then(|()| read_response(&mut stream));
    response.map(Some).map_err(|error| match error.kind() {
        io::ErrorKind::WouldBlock => io::Error::new(
            io::ErrorKind::TimedOut,
            format!("no response for {} s; is it suspended?", timeout.as_secs()),
        ),
        io::ErrorKind::ConnectionReset | io::ErrorKind::BrokenPipe | io::ErrorKind::UnexpectedEof => {
            version_mismatch()
        }
        _ => error,
    })
}

/// Returns the error for a server of another release, which is common after an upgrade without a restart. That
/// server either closes the connection because it does not know the request, or misreads the request.
fn version_mismatch() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "it is stopping, or of another release; restart hsmd")
}

/// Connects to the socket in an HSM's directory. Returns `None` if no process is listening.
fn connect(directory: &Path) -> io::Result<Option<net::UnixStream>> {
    match with_socket_path(directory, net::UnixStream::connect) {
        Ok(stream) => Ok(Some(stream)),
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::ConnectionRefused) => {
            Ok(None)
        }
        Err(error) => Err(error),
    }
}

/// Calls `open_socket` with the socket's path. If that path is too long for a socket, this function passes a short
/// equivalent, such as `/tmp/.tmpAb12Cd/control.sock`, which leads through a temporary link to the directory.
fn with_socket_path<T>(
    directory: &Path,
    open_socket: impl FnOnce(PathBuf) -> io::Result<T>,
) -> io::Result<T> {
    if has_room_for_socket(directory) {
        return open_socket(directory.join(CONTROL_SOCKET));
    }
    if let Some(link) =
        temporary_link(directory).ok().filter(|link| has_room_for_socket(link) && link.is_dir())
    {
        return open_socket(link.join(CONTROL_SOCKET));
    }

    // The directory for temporary files may be read-only, forbid links, or have a long path itself. On Linux, fall back
    // on the link that `/proc` has for each open file.
    let open_directory = File::open(directory)?;
    let link = PathBuf::from(format!("/proc/self/fd/{}", open_directory.as_raw_fd()));
    open_socket(if link.exists() { &link } else { directory }.join(CONTROL_SOCKET))
}

fn has_room_for_socket(directory: &Path) -> bool {
    directory.join(CONTROL_SOCKET).as_os_str().len() <= MAX_PATH
}

/// Creates a symbolic link to a directory. Dropping the result removes the link.
fn temporary_link(directory: &Path) -> io::Result<TempPath> {
    let target = directory.canonicalize()?;
    Ok(tempfile::Builder::new().make(|link| symlink(&target, link))?.into_temp_path())
}

fn send(stream: &mut net::UnixStream, request: &impl Serialize, timeout: Duration) -> io::Result<()> {
    stream.set_read_timeout(Some(timeout))?;
    stream.set_write_timeout(Some(timeout))?;
    let request = postcard::to_vec(request).map_err(|_| io::ErrorKind::InvalidInput)?;
    stream.write_all(&request)?;
    stream.shutdown(Shutdown::Write)
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::net::UnixListener;

    use super::{
        CONTROL_SOCKET, Errno, explain_bind_error, has_room_for_socket, is_served, with_socket_path,
    };

    #[test]
    fn a_socket_with_a_path_too_long_for_macos_needs_no_proc_and_leaves_no_link() {
        let temporary = tempfile::tempdir().unwrap();
        let directory = temporary.path().join("d".repeat(90));
        fs::create_dir(&directory).unwrap();

        let bind = |path| Ok((UnixListener::bind(&path)?, path));
        let (_listener, path) = with_socket_path(&directory, bind).unwrap();

        assert!(path.as_os_str().len() <= 103, "{path:?}");
        // If even a temporary directory's path is too long, only `/proc` can help.
        assert_eq!(path.starts_with("/proc"), !has_room_for_socket(temporary.path()), "{path:?}");
        assert!(path.starts_with("/proc") || !path.parent().unwrap().is_symlink());
        assert!(directory.join(CONTROL_SOCKET).exists() && is_served(&directory).unwrap());
    }

    #[test]
    fn only_a_file_system_without_sockets_is_named_as_the_cause() {
        let message = explain_bind_error(Errno::OPNOTSUPP.into()).to_string();
        assert!(message.contains("file system cannot hold a socket") && message.contains("home directory"));
        assert_eq!(explain_bind_error(Errno::NOSPC.into()).raw_os_error(), Some(Errno::NOSPC.raw_os_error()));
    }
}
