package com.amazonaws.cloudhsm.jce.provider;

import com.amazonaws.cloudhsm.jce.jni.exception.AuthenticationException;
import com.amazonaws.cloudhsm.jce.jni.exception.AuthenticationExceptionCause;
import com.amazonaws.cloudhsm.jce.jni.exception.ProviderException;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Locale;
import java.util.Map;

/**
 * The native library, which is a resource of the jar. Its only function takes a request and returns
 * a response, both in CBOR; {@code crates/jce/src/request.rs} defines them.
 */
final class NativeLibrary {
  private static boolean loaded;

  private NativeLibrary() {}

  /** Loads the library from a temporary copy, unless this class loader has already done so. */
  @SuppressWarnings("restricted") // Newer versions of javac warn of every System.load.
  static synchronized void load() throws IOException {
    if (loaded) {
      return;
    }
    String name = System.mapLibraryName("cloudhsm_jce");
    String resource = "native/" + platform() + "/" + name;
    try (InputStream library = NativeLibrary.class.getResourceAsStream(resource)) {
      if (library == null) {
        throw new FileNotFoundException("The jar has no native library for " + platform());
      }
      // Only this user can write to the directory, so nobody can replace the file.
      Path directory = Files.createTempDirectory("cloudhsm-jce");
      Path file = directory.resolve(name).toAbsolutePath();
      try {
        Files.copy(library, file);
        System.load(file.toString());
      } catch (UnsatisfiedLinkError e) {
        throw new IOException(
            "Cannot load the native library; java.io.tmpdir must allow execution", e);
      } finally {
        Files.deleteIfExists(file);
        Files.delete(directory);
      }
    }
    loaded = true;
  }

  /**
   * Sends a request, and returns the value of the response.
   *
   * @throws AuthenticationException if no user is logged in
   * @throws ProviderException if the cluster does not respond
   * @throws RejectedException if the request fails for any other reason
   */
  static Object send(Object request) {
    byte[] encoded = Cbor.encode(request);
    byte[] encodedResponse = call(encoded);
    Map<?, ?> response = (Map<?, ?>) Cbor.decode(encodedResponse);
    Arrays.fill(encoded, (byte) 0);
    Arrays.fill(encodedResponse, (byte) 0);
    if (response.get("Err") instanceof Map<?, ?> error) {
      throw exception((String) error.get("kind"), (String) error.get("message"));
    }
    return response.get("Ok");
  }

  private static RuntimeException exception(String kind, String message) {
    return switch (kind) {
      case "UNAUTHENTICATED" ->
          new AuthenticationException(AuthenticationExceptionCause.UNAUTHENTICATED, message);
      case "CONNECTION_LOST" ->
          new ProviderException(
              "The underlying Provider connection was lost: Communication with the device was lost"
                  + " during the execution of the function. "
                  + message);
      default -> new RejectedException(RejectedException.Kind.valueOf(kind), message);
    };
  }

  /** Returns the system and the processor as {@code build-jar} names them. */
  private static String platform() {
    String system = System.getProperty("os.name").toLowerCase(Locale.ROOT);
    String processor = System.getProperty("os.arch");
    return (system.startsWith("mac") ? "darwin" : system)
        + "-"
        + (processor.equals("amd64") ? "x86_64" : processor);
  }

  private static native byte[] call(byte[] request);
}
