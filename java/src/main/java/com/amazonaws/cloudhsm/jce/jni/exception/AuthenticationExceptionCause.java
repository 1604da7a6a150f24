package com.amazonaws.cloudhsm.jce.jni.exception;

/** The reason for an {@link AuthenticationException}. */
public enum AuthenticationExceptionCause {
  /** No user is logged in. */
  UNAUTHENTICATED
}
