package com.amazonaws.cloudhsm.jce.provider;

import java.io.IOException;
import java.security.AlgorithmParameters;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.spec.AlgorithmParameterSpec;

/**
 * The JDK's own providers, which hash and parse locally. They are named explicitly, because a
 * search for an algorithm might find this provider instead.
 */
final class Jdk {
  private Jdk() {}

  static KeyFactory keyFactory(KeyAlgorithm algorithm) {
    return get(
        () ->
            KeyFactory.getInstance(
                algorithm.jcaName, algorithm == KeyAlgorithm.RSA ? "SunRsaSign" : "SunEC"));
  }

  static AlgorithmParameters parameters(
      String algorithm, String provider, AlgorithmParameterSpec spec) {
    return get(
        () -> {
          AlgorithmParameters parameters = AlgorithmParameters.getInstance(algorithm, provider);
          parameters.init(spec);
          return parameters;
        });
  }

  /** Returns whether the JCA is offering a key to each provider, because the caller named none. */
  static boolean isChoosingProvider() {
    return StackWalker.getInstance()
        .walk(
            frames ->
                frames.anyMatch(
                    frame ->
                        frame.getClassName().startsWith("java")
                            && frame.getMethodName().equals("chooseProvider")));
  }

  /** Returns whether the caller is keytool's main function, which imports certificates itself. */
  static boolean isKeytoolImporting() {
    return StackWalker.getInstance()
        .walk(
            frames ->
                frames
                    .filter(frame -> frame.getClassName().equals("sun.security.tools.keytool.Main"))
                    .limit(1)
                    .anyMatch(frame -> frame.getMethodName().equals("doCommands")));
  }

  /** Returns the result of a call that cannot fail on a complete JDK. */
  static <T> T get(Call<T> call) {
    try {
      return call.run();
    } catch (GeneralSecurityException | IOException e) {
      throw new IllegalStateException("A provider of the JDK failed", e);
    }
  }

  interface Call<T> {
    T run() throws GeneralSecurityException, IOException;
  }
}
