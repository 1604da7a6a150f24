package com.amazonaws.cloudhsm.jce.provider;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.amazonaws.cloudhsm.jce.jni.AuthenticationStrategy;
import com.amazonaws.cloudhsm.jce.jni.UserType;
import com.amazonaws.cloudhsm.jce.jni.exception.AccountAlreadyLoggedInException;
import com.amazonaws.cloudhsm.jce.jni.exception.AccountLockedException;
import com.amazonaws.cloudhsm.jce.jni.exception.FailedLoginException;
import com.amazonaws.cloudhsm.jce.provider.authentication.AuthenticationStrategyCallback;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.util.Arrays;
import java.util.stream.IntStream;
import javax.security.auth.callback.Callback;
import javax.security.auth.callback.CallbackHandler;
import javax.security.auth.callback.PasswordCallback;
import javax.security.auth.callback.UnsupportedCallbackException;
import javax.security.auth.login.LoginException;

/** The login of one provider. */
final class Login {
  private final Cluster cluster;
  private CallbackHandler defaultHandler;
  private boolean implicit;

  Login(Cluster cluster) {
    this.cluster = cluster;
  }

  synchronized void setDefaultHandler(CallbackHandler handler) {
    defaultHandler = handler;
  }

  /** Logs in if system properties or the environment have credentials. */
  synchronized void logInImplicitly() throws LoginException {
    String user = Cluster.setting("HSM_USER");
    String password = Cluster.setting("HSM_PASSWORD");
    if (user != null && password != null) {
      String source = describe("HSM_USER") + " and " + describe("HSM_PASSWORD");
      try {
        logIn(user, password.toCharArray(), source);
      } catch (LoginException e) {
        // Programs compare the message with AWS's, so the settings are named in the stack trace.
        e.addSuppressed(new LoginException("The credentials come from " + source));
        throw e;
      }
      implicit = true;
    }
  }

  /** Says where a setting that has a value comes from. */
  private static String describe(String setting) {
    boolean isProperty = System.getProperty(setting) != null;
    return (isProperty ? "the system property " : "the environment variable ") + setting;
  }

  synchronized void logIn(CallbackHandler handler) throws LoginException {
    if (cluster.isLoggedIn()) {
      if (implicit) {
        throw new IllegalStateException("HSM_USER is already logged in implicitly");
      }
      throw new AccountAlreadyLoggedInException("A user is already logged in");
    }
    if (handler == null && defaultHandler == null) {
      throw new LoginException("No callback handler is set");
    }
    AuthenticationStrategy credentials =
        requestCredentials(handler == null ? defaultHandler : handler);
    logIn(credentials.getUsername(), credentials.getPassword(), "");
    implicit = false;
  }

  synchronized void logOut() {
    cluster.logOut();
  }

  /** Logs in, and wipes the password. {@code source} names the settings that have it, if any. */
  private void logIn(String user, char[] password, String source) throws LoginException {
    ByteBuffer encoded = UTF_8.encode(CharBuffer.wrap(password));
    byte[] bytes = Arrays.copyOf(encoded.array(), encoded.limit());
    try {
      cluster.logIn(user, bytes, source);
    } catch (RejectedException e) {
      throw switch (e.kind()) {
        case WRONG_CREDENTIALS -> e.as(reason -> wrongCredentials());
        case LOCKED_OUT -> new AccountLockedException(e.reason());
        default -> e.as(LoginException::new);
      };
    } finally {
      Arrays.fill(password, '\0');
      Arrays.fill(encoded.array(), (byte) 0);
      Arrays.fill(bytes, (byte) 0);
    }
  }

  private static AuthenticationStrategy requestCredentials(CallbackHandler handler)
      throws LoginException {
    PasswordCallback pin = new PasswordCallback("user:password: ", false);
    AuthenticationStrategyCallback strategy = new AuthenticationStrategyCallback();
    // A handler may reject the callback that it does not know before it has filled the other.
    for (Callback[] callbacks : new Callback[][] {{pin, strategy}, {strategy}, {pin}}) {
      boolean rejected = !handle(handler, callbacks);
      if (strategy.getAuthenticationStrategy() != null) {
        return strategy.getAuthenticationStrategy();
      }
      char[] text = pin.getPassword();
      pin.clearPassword();
      if (text != null) {
        return parse(text);
      }
      if (!rejected) {
        break;
      }
    }
    throw new LoginException("The callback handler supplied no credentials");
  }

  /** Returns whether the handler supports all of the callbacks. */
  private static boolean handle(CallbackHandler handler, Callback[] callbacks)
      throws LoginException {
    try {
      handler.handle(callbacks);
      return true;
    } catch (UnsupportedCallbackException e) {
      return false;
    } catch (IOException e) {
      throw (LoginException) new LoginException("The callback handler failed").initCause(e);
    }
  }

  /** Parses and wipes {@code user:password}. A PIN without a colon is rejected, but not wiped. */
  private static AuthenticationStrategy parse(char[] pin) throws LoginException {
    int colon =
        IntStream.range(0, pin.length)
            .filter(i -> pin[i] == ':')
            .findFirst()
            .orElseThrow(Login::wrongCredentials);
    char[] password = Arrays.copyOfRange(pin, colon + 1, pin.length);
    AuthenticationStrategy credentials =
        AuthenticationStrategy.createUsernamePasswordStrategy(
            UserType.CRYPTO_USER, new String(pin, 0, colon), password);
    Arrays.fill(pin, '\0');
    Arrays.fill(password, '\0');
    return credentials;
  }

  private static LoginException wrongCredentials() {
    return new FailedLoginException(
        "Incorrect credentials are passed for this operation: Incorrect authentication"
            + " credentials.");
  }
}
