package com.amazonaws.cloudhsm.jce.jni.exception;

import javax.security.auth.login.LoginException;

/** Thrown by a login while a user is logged in. */
public class AccountAlreadyLoggedInException extends LoginException {
  private static final long serialVersionUID = 1L;

  /** Creates an exception with a detail message. */
  public AccountAlreadyLoggedInException(String message) {
    super(message);
  }
}
