//! The terminal modes of each phase of the program.

use nix::sys::termios::_POSIX_VDISABLE;
use rustix::termios::{InputModes, LocalModes, SpecialCodeIndex, Termios};

/// The program's current phase, which decides what Ctrl-C does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TtyPhase {
    /// No prompt has been shown yet. Ctrl-C ends the program.
    Starting,
    /// A prompt is waiting for input. Ctrl-C is read as a byte, and discards the line.
    Prompting,
    /// A command is running. Ctrl-C interrupts it.
    Running,
    /// A child process, such as a pager, is using the terminal. Ctrl-C is meant for the child.
    Delegated,
    /// The terminal has been returned to the shell permanently.
    Closed,
}

impl TtyPhase {
    /// Returns the modes of this phase, given those of the shell.
    pub(super) fn modes(self, shell: Termios) -> Termios {
        match self {
            Self::Starting | Self::Running => with_only_ctrl_c(with_raw_input(shell)),
            Self::Prompting => without_signal_keys(with_raw_input(shell)),
            Self::Delegated => without_suspend(shell),
            Self::Closed => shell,
        }
    }
}

/// Returns the modes for raw input: no echo, no line buffering, and no translation of CR and LF.
fn with_raw_input(mut mode: Termios) -> Termios {
    // IEXTEN and IXON are cleared too, because the line editor binds Ctrl-V, Ctrl-S and Ctrl-Q.
    mode.local_modes -= LocalModes::ICANON | LocalModes::ECHO | LocalModes::ECHONL | LocalModes::IEXTEN;
    mode.input_modes -= InputModes::ICRNL | InputModes::INLCR | InputModes::IGNCR | InputModes::IXON;
    mode.input_modes -= InputModes::BRKINT | InputModes::INPCK | InputModes::ISTRIP;
    mode.special_codes[SpecialCodeIndex::VMIN] = 1;
    mode.special_codes[SpecialCodeIndex::VTIME] = 0;
    mode
}

/// Makes Ctrl-C the only key that raises a signal. Ctrl-Z stays queued until the next prompt, where `Tty::suspend`
/// handles it.
fn with_only_ctrl_c(mut mode: Termios) -> Termios {
    mode.local_modes |= LocalModes::ISIG;
    mode.special_codes[SpecialCodeIndex::VSUSP] = _POSIX_VDISABLE;
    mode.special_codes[SpecialCodeIndex::VQUIT] = _POSIX_VDISABLE;
    mode
}

/// Disables Ctrl-Z, which might stop this process but not its pager, or the other way round.
fn without_suspend(mut mode: Termios) -> Termios {
    mode.special_codes[SpecialCodeIndex::VSUSP] = _POSIX_VDISABLE;
    mode
}

/// Makes the kernel pass on Ctrl-C and the other signal keys as ordinary bytes.
///
/// rustyline reads the codes of the special keys from the modes, and binds them even if they are disabled. So the
/// codes are set to their usual values.
fn without_signal_keys(mut mode: Termios) -> Termios {
    mode.local_modes -= LocalModes::ISIG;
    mode.special_codes[SpecialCodeIndex::VINTR] = CTRL_C;
    mode.special_codes[SpecialCodeIndex::VEOF] = CTRL_D;
    mode.special_codes[SpecialCodeIndex::VSUSP] = CTRL_Z;
    mode.special_codes[SpecialCodeIndex::VQUIT] = CTRL_BACKSLASH;
    mode
}

const CTRL_C: u8 = 3;
const CTRL_D: u8 = 4;
const CTRL_Z: u8 = 26;
const CTRL_BACKSLASH: u8 = 28;
