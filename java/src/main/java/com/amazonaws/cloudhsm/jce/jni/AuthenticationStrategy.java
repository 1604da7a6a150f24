package com.amazonaws.cloudhsm.jce.jni;

import java.util.Objects;

/** The credentials for an explicit login. */
public final class AuthenticationStrategy {
  private final String username;
  private final char[] password;

  private AuthenticationStrategy(String username, char[] password) {
    this.username = Objects.requireNonNull(username, "username");
    this.password = password.clone();
  }

  /** Returns the credentials of a user who logs in with a password. The array is copied. */
  public static AuthenticationStrategy createUsernamePasswordStrategy(
      UserType userType, String username, char[] password) {
    Objects.requireNonNull(userType, "userType");
    return new AuthenticationStrategy(username, password);
  }

  /** Returns the user's name. */
  public String getUsername() {
    return username;
  }

  /** Returns a copy of the password. */
  public char[] getPassword() {
    return password.clone();
  }
}
