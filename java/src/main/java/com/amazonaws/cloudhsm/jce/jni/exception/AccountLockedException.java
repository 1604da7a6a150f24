package com.amazonaws.cloudhsm.jce.jni.exception;

import javax.security.auth.login.LoginException;

/** Thrown when a user is locked out after too many failed logins. */
public class AccountLockedException extends LoginException {
  private static final long serialVersionUID = 1L;

  /** Creates an exception with a detail message. */
  public AccountLockedException(String message) {
    super(message);
  }
}
