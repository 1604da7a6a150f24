//! A Unix socket in a directory that only its owner can reach.
//!
//! Each connection carries one request, which ends when the client shuts down its side, and one response.

use std::fs::File;
use std::future::Future;
use std::io::{self, Read, Write};
use std::net::Shutdown;
use std::os::fd::AsRawFd;
use std::os::unix::net;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{UnixListener, UnixStream};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use zeroize::Zeroizing;

/// The file name of the socket.
const NAME: &str = "control.sock";

/// The maximum length of a socket's path, in bytes.
const MAX_PATH: usize = 107;

/// How long a client may take to send its request, and to read the response.
const PATIENCE: Duration = Duration::from_secs(10);

/// The maximum size of a request, in bytes.
const MAX_ASK: u64 = 4096;

/// A listening socket. Dropping it removes its file.
pub struct Socket {
    listener: UnixListener,
    path: PathBuf,
}

impl Socket {
    /// Listens in a directory that this process has locked. The lock makes it safe to replace the socket of a
    /// killed predecessor.
    pub fn listen(folder: &Path) -> io::Result<Self> {
        let path = folder.join(NAME);
        match std::fs::remove_file(&path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            Ok(()) | Err(_) => {}
        }
        // The socket's own mode depends on the umask. The directory's mode, 0700, is what protects it.
        Ok(Self { listener: reach(folder, UnixListener::bind)?, path })
    }

    /// Serves requests until `stop`. If `handler` returns `None`, the connection is closed without a
    /// response.
    pub async fn serve<Q, A>(self, answer: impl Fn(Q) -> A + Clone + Send + 'static, stop: CancellationToken)
    where
        Q: DeserializeOwned + Send,
        A: Future<Output = Option<Zeroizing<Vec<u8>>>> + Send,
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
            let answer = answer.clone();
            tokio::spawn(stop.clone().run_until_cancelled_owned(async move {
                // A client that is slow or gone will notice the incomplete response itself.
                let _ = converse(stream, answer).await;
            }));
        }
    }
}

async fn converse<Q, A>(mut stream: UnixStream, answer: impl Fn(Q) -> A) -> io::Result<()>
where
    Q: DeserializeOwned,
    A: Future<Output = Option<Zeroizing<Vec<u8>>>>,
{
    let mut asked = Vec::new();
    timeout(PATIENCE, (&mut stream).take(MAX_ASK).read_to_end(&mut asked)).await??;
    let asked = postcard::from_bytes(&asked).map_err(|_| io::ErrorKind::InvalidData)?;
    let answer = answer(asked).await.ok_or(io::ErrorKind::InvalidData)?;
    timeout(PATIENCE, async {
        stream.write_all(&answer).await?;
        stream.shutdown().await
    })
    .await?
}

/// Encodes a response.
pub fn encode(answer: &impl Serialize) -> Option<Zeroizing<Vec<u8>>> {
    postcard::to_stdvec(answer).ok().map(Zeroizing::new)
}

impl Drop for Socket {
    fn drop(&mut self) {
        // If this fails, the next start replaces the file.
        let _ = std::fs::remove_file(&self.path);
    }
}

/// Returns whether a process is listening in the directory.
pub fn is_served(folder: &Path) -> io::Result<bool> {
    Ok(connect(folder)?.is_some())
}

/// Sends a request to the process that is listening in the directory. Returns `None` if there is none.
///
/// # Errors
///
/// Fails if the process does not respond in time.
pub fn ask<T: DeserializeOwned>(
    folder: &Path,
    question: &impl Serialize,
    patience: Duration,
) -> io::Result<Option<T>> {
    let Some(mut stream) = connect(folder)? else { return Ok(None) };
    let bytes = converse_with(&mut stream, question, patience).map_err(|error| match error.kind() {
        io::ErrorKind::WouldBlock => io::Error::new(
            io::ErrorKind::TimedOut,
            format!("no answer for {} s; is it suspended?", patience.as_secs()),
        ),
        io::ErrorKind::ConnectionReset | io::ErrorKind::BrokenPipe => of_another_release(),
        _ => error,
    })?;
    match postcard::take_from_bytes(&bytes) {
        Ok((answer, [])) => Ok(Some(answer)),
        Ok(_) | Err(_) => Err(of_another_release()),
    }
}

/// Returns the error for a peer of another release, which is common after an upgrade without a restart. Such
/// a peer closes the connection on an unknown request, or misreads it.
fn of_another_release() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "it is stopping, or of another release; restart hsmd")
}

/// Connects to the socket. Returns `None` if no process is listening.
fn connect(folder: &Path) -> io::Result<Option<net::UnixStream>> {
    match reach(folder, net::UnixStream::connect) {
        Ok(stream) => Ok(Some(stream)),
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::ConnectionRefused) => {
            Ok(None)
        }
        Err(error) => Err(error),
    }
}

/// Calls `open_socket` with the socket's path. On Linux, a path that is too long is replaced by one through
/// `/proc/self/fd`.
fn reach<T>(folder: &Path, act: impl FnOnce(PathBuf) -> io::Result<T>) -> io::Result<T> {
    let path = folder.join(NAME);
    if path.as_os_str().len() <= MAX_PATH || !cfg!(target_os = "linux") {
        return act(path);
    }
    let open = File::open(folder)?;
    act(PathBuf::from(format!("/proc/self/fd/{}/{NAME}", open.as_raw_fd())))
}

fn converse_with(
    stream: &mut net::UnixStream,
    question: &impl Serialize,
    patience: Duration,
) -> io::Result<Zeroizing<Vec<u8>>> {
    stream.set_read_timeout(Some(patience))?;
    stream.set_write_timeout(Some(patience))?;
    let asked = postcard::to_stdvec(question).map_err(|_| io::ErrorKind::InvalidInput)?;
    stream.write_all(&asked)?;
    stream.shutdown(Shutdown::Write)?;
    let mut bytes = Zeroizing::new(Vec::new());
    stream.read_to_end(&mut bytes)?;
    Ok(bytes)
}
