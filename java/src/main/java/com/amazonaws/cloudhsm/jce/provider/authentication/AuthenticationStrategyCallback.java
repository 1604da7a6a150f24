package com.amazonaws.cloudhsm.jce.provider.authentication;

import com.amazonaws.cloudhsm.jce.jni.AuthenticationStrategy;
import javax.security.auth.callback.Callback;

/** Asks a callback handler for the credentials of an explicit login. */
public class AuthenticationStrategyCallback implements Callback {
  private AuthenticationStrategy strategy;

  /** Creates a callback without credentials. */
  public AuthenticationStrategyCallback() {}

  /** Sets the credentials. */
  public void setAuthenticationStrategy(AuthenticationStrategy strategy) {
    this.strategy = strategy;
  }

  /** Returns the credentials, or null if none were set. */
  public AuthenticationStrategy getAuthenticationStrategy() {
    return strategy;
  }
}
