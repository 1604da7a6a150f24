package com.amazonaws.cloudhsm.jce.provider;

import com.amazonaws.cloudhsm.jce.jni.exception.InternalException;
import java.util.function.Function;

/**
 * A request that the native library or an HSM has rejected. An SPI converts it to a checked
 * exception where the JCA has one; otherwise applications see an {@link InternalException}.
 */
final class RejectedException extends InternalException {
  private static final long serialVersionUID = 1L;

  /** The kinds of {@code crates/jce/src/error.rs} that have no exception of their own. */
  enum Kind {
    WRONG_CREDENTIALS,
    LOCKED_OUT,
    DATA_LENGTH,
    BAD_CIPHERTEXT,
    INVALID_REQUEST,
    /** The caller is not at fault, as when an HSM throttles. */
    INTERNAL
  }

  private final Kind kind;
  private final String reason;

  RejectedException(Kind kind, String reason) {
    super("Unexpected error with the Provider: " + reason);
    this.kind = kind;
    this.reason = reason;
  }

  Kind kind() {
    return kind;
  }

  String reason() {
    return reason;
  }

  /**
   * Returns a checked exception that blames the caller's input, or throws if that is not at fault.
   */
  <E extends Exception> E as(Function<String, E> constructor) {
    if (kind == Kind.INTERNAL) {
      throw this;
    }
    E exception = constructor.apply(reason);
    exception.initCause(this);
    return exception;
  }
}
