//! Message framing: a four-byte big-endian length, followed by a message of that many bytes in the postcard format.
//!
//! Frames carry passwords, so each has its own buffer, which is never reallocated and is wiped on drop.

use std::hint::black_box;
use std::io;
use std::sync::Once;

use bytes::{Buf, Bytes};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use protocol::WipedBytes;
use protocol::message::{Call, Terms};

/// The maximum size of the first frame in either direction, when neither side has authenticated.
pub const MAX_HELLO: usize = 1024;

/// The maximum size of a request.
pub const MAX_CALL: usize = 64 * 1024;

/// The maximum size of a request from a logged-in client. This exceeds [`MAX_CALL`] so that one request can insert many
/// copied keys, which saves commits and round trips.
pub const MAX_BATCH_CALL: usize = 192 * 1024;

/// The maximum size of a response.
pub const MAX_RESPONSE: usize = 4 * 1024 * 1024;

/// The length above which a frame needs `retain_freed_buffers`. The buffers that are used to process a longer frame
/// together exceed glibc's default threshold for returning freed memory to the kernel.
const BULK_FRAME: usize = 32 * 1024;

/// A stream split into frames.
pub struct Frames<S> {
    stream: S,
    limit: usize,
    /// The length prefix of the frame that is being read.
    length: PartialBuffer<[u8; 4]>,
    /// The content of the frame whose length has been read.
    content: Option<PartialBuffer<WipedBytes>>,
}

/// A fixed-size buffer that may be partly filled.
#[derive(Default)]
struct PartialBuffer<B> {
    bytes: B,
    /// The number of bytes that have been filled.
    read: usize,
}

/// The error for a message that cannot be encoded or decoded.
#[derive(Debug, thiserror::Error)]
#[error("not a message of this protocol")]
pub struct MessageError;

/// Splits a stream into frames of at most `limit` bytes. A longer frame is rejected before memory is allocated for it.
pub fn frames<S: AsyncRead + AsyncWrite + Unpin>(stream: S, limit: usize) -> Frames<S> {
    Frames { stream, limit, length: PartialBuffer::default(), content: None }
}

impl<S: AsyncRead + AsyncWrite + Unpin> Frames<S> {
    /// Returns the next frame, or `None` at the end of the stream.
    ///
    /// This method is cancel safe: the next call resumes the same frame.
    pub async fn next(&mut self) -> Option<io::Result<Bytes>> {
        self.read().await.transpose()
    }

    /// Returns whether a part of a frame has been read.
    pub fn has_begun(&self) -> bool {
        self.length.read > 0
    }

    /// Sets the size limit for subsequent frames.
    pub fn set_limit(&mut self, limit: usize) {
        self.limit = limit;
    }

    /// Sends a frame.
    ///
    /// # Errors
    ///
    /// Fails if the stream is broken.
    pub async fn send(&mut self, frame: Bytes) -> io::Result<()> {
        let length = u32::try_from(frame.len()).map_err(|_| io::ErrorKind::InvalidInput)?;
        // Write the length and the content at once: two writes would be two TLS records.
        let length = length.to_be_bytes();
        let mut length_and_content = Buf::chain(length.as_slice(), frame);
        self.stream.write_all_buf(&mut length_and_content).await?;
        self.stream.flush().await
    }

    /// Shuts down the stream.
    ///
    /// # Errors
    ///
    /// Fails if the stream is broken.
    pub async fn close(&mut self) -> io::Result<()> {
        self.stream.shutdown().await
    }

    /// Returns the underlying stream, for writing raw bytes.
    pub fn get_mut(&mut self) -> &mut S {
        &mut self.stream
    }

    async fn read(&mut self) -> io::Result<Option<Bytes>> {
        if !self.length.fill(&mut self.stream).await? {
            return if self.has_begun() { Err(truncated_frame()) } else { Ok(None) };
        }
        let length = usize::try_from(u32::from_be_bytes(self.length.bytes)).unwrap_or(usize::MAX);
        if length > self.limit {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "frame size too big"));
        }
        if length > BULK_FRAME {
            retain_freed_buffers();
        }
        let new_buffer = || PartialBuffer { bytes: WipedBytes::from(vec![0; length]), read: 0 };
        if !self.content.get_or_insert_with(new_buffer).fill(&mut self.stream).await? {
            return Err(truncated_frame());
        }
        self.length.read = 0;
        Ok(self.content.take().map(|content| Bytes::from_owner(content.bytes)))
    }
}

/// Makes glibc keep the freed buffers of long frames for reuse.
///
/// When the free memory at the top of the heap exceeds a threshold, glibc returns it to the kernel. If that happened
/// after each long frame, the page faults for the next frame would make bulk encryption take 50% longer. glibc raises
/// the threshold to twice the largest block that was freed so far (see mallopt(3)), so this function allocates and
/// frees one large block.
fn retain_freed_buffers() {
    static DONE: Once = Once::new();
    DONE.call_once(|| drop(black_box(Vec::<u8>::with_capacity(16 * BULK_FRAME))));
}

fn truncated_frame() -> io::Error {
    io::Error::other("the connection ended within a frame")
}

impl<B: AsMut<[u8]>> PartialBuffer<B> {
    /// Fills the rest of the buffer. Returns `false` if the stream ends first.
    async fn fill(&mut self, stream: &mut (impl AsyncRead + Unpin)) -> io::Result<bool> {
        while let Some(missing @ [_, ..]) = self.bytes.as_mut().get_mut(self.read..) {
            match stream.read(missing).await? {
                0 => return Ok(false),
                read => self.read = self.read.saturating_add(read),
            }
        }
        Ok(true)
    }
}

/// Encodes a message.
///
/// # Errors
///
/// Returns [`MessageError`] if postcard cannot encode the type, which never happens for this protocol's messages.
pub fn encode<T: Serialize>(message: &T) -> Result<Bytes, MessageError> {
    // Allocate the exact size: a growing vector would leave copies in freed memory.
    let length = postcard::serialized_size(message).map_err(|_| MessageError)?;
    let mut bytes = WipedBytes::from(vec![0; length]);
    postcard::to_slice(message, bytes.as_mut()).map_err(|_| MessageError)?;
    Ok(Bytes::from_owner(bytes))
}

/// Decodes a message that fills the whole frame.
///
/// # Errors
///
/// Returns [`MessageError`] if the frame is anything else.
pub fn decode<T: DeserializeOwned>(frame: &[u8]) -> Result<T, MessageError> {
    postcard::from_bytes_exact(frame).map_err(|_| MessageError)
}

/// Appends a call's preconditions, its [`Terms`], to the encoded call. The default terms are not sent.
///
/// # Errors
///
/// Returns [`MessageError`] if the frame would be too long.
pub fn with_terms(call: Bytes, terms: &Terms) -> Result<Bytes, MessageError> {
    if *terms == Terms::default() {
        return Ok(call);
    }
    let frame = WipedBytes::from([call, encode(terms)?].concat());
    if frame.as_ref().len() <= MAX_CALL { Ok(Bytes::from_owner(frame)) } else { Err(MessageError) }
}

/// Decodes a call and its terms.
///
/// # Errors
///
/// Returns [`MessageError`] if the frame is anything else.
pub fn decode_call(frame: &[u8]) -> Result<(Call, Terms), MessageError> {
    decode_with_trailer(frame)
}

/// Decodes a message and its trailer: a second value that later protocol versions append in the same frame. If the
/// frame ends after the message, the trailer is `T::default()`.
///
/// # Errors
///
/// Returns [`MessageError`] if the frame is anything else.
pub fn decode_with_trailer<M: DeserializeOwned, T: DeserializeOwned + Default>(
    frame: &[u8],
) -> Result<(M, T), MessageError> {
    match postcard::take_from_bytes(frame).map_err(|_| MessageError)? {
        (message, []) => Ok((message, T::default())),
        (message, trailer) => Ok((message, decode(trailer)?)),
    }
}
