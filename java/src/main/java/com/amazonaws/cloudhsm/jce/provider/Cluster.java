package com.amazonaws.cloudhsm.jce.provider;

import com.amazonaws.cloudhsm.jce.jni.exception.ProviderException;
import com.amazonaws.cloudhsm.jce.jni.exception.ProviderInitializationException;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttribute;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttributesMap;
import com.amazonaws.cloudhsm.jce.provider.attributes.ObjectClassType;
import java.io.IOException;
import java.lang.ref.Cleaner;
import java.lang.ref.Reference;
import java.security.InvalidKeyException;
import java.security.Key;
import java.security.KeyPair;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import javax.crypto.SecretKey;

/**
 * The native client of one cluster. It is thread-safe, and is closed when neither its provider nor
 * any of its keys is reachable.
 *
 * <p>Every call is complete in itself. The state of a cipher or a signature stays on the Java heap,
 * so abandoning one leaks nothing.
 */
final class Cluster {
  private static final Cleaner CLEANER = Cleaner.create();

  private final long id;
  private final boolean allowsClearExtraction;
  private final boolean allowsEcdhWithoutKdf;

  private Cluster(long id, boolean allowsClearExtraction, boolean allowsEcdhWithoutKdf) {
    this.id = id;
    this.allowsClearExtraction = allowsClearExtraction;
    this.allowsEcdhWithoutKdf = allowsEcdhWithoutKdf;
    CLEANER.register(this, () -> NativeLibrary.send(Map.of("Close", id)));
  }

  /** Connects to the cluster of the configuration file. */
  static Cluster openDefault() throws IOException, ProviderInitializationException {
    String path = setting("CLOUDHSM_CONFIG_FILENAME");
    return open(Map.of("File", path == null ? "/opt/cloudhsm/etc/cloudhsm-jce.cfg" : path));
  }

  static Cluster open(CloudHsmProviderConfig config)
      throws IOException, ProviderInitializationException {
    return open(Map.of("Inline", config.settings()));
  }

  private static Cluster open(Map<String, Object> source)
      throws IOException, ProviderInitializationException {
    NativeLibrary.load();
    try {
      Map<?, ?> opened = (Map<?, ?>) NativeLibrary.send(Map.of("Open", source));
      return new Cluster(
          (Long) opened.get("cluster"),
          (Boolean) opened.get("allows_clear_extraction"),
          (Boolean) opened.get("allows_ecdh_without_kdf"));
    } catch (RejectedException e) {
      throw new ProviderInitializationException(e.reason());
    } catch (ProviderException e) {
      throw new ProviderInitializationException(e.getMessage());
    }
  }

  /** Returns a system property, or else the environment variable of that name, or null. */
  static String setting(String name) {
    return System.getProperty(name, System.getenv(name));
  }

  boolean allowsClearExtraction() {
    return allowsClearExtraction;
  }

  boolean allowsEcdhWithoutKdf() {
    return allowsEcdhWithoutKdf;
  }

  void logIn(String user, byte[] password, String source) {
    call("LogIn", Map.of("user", user, "password", password, "source", source));
  }

  void logOut() {
    call("LogOut");
  }

  boolean isLoggedIn() {
    return (Boolean) call("IsLoggedIn");
  }

  byte[] random(int length) {
    return (byte[]) call("Random", Map.of("length", length));
  }

  SecretKey generateKey(Object spec, Template template) {
    return (SecretKey) create("GenerateKey", Map.of("spec", spec), template);
  }

  KeyPair generateKeyPair(Object spec, Template publicKey, Template privateKey) {
    Object arguments =
        Map.of("spec", spec, "public", publicKey.fields(), "private", privateKey.fields());
    List<KeyInfo> pair = infos(call("Create", Map.of("GenerateKeyPair", arguments)));
    return new KeyPair((PublicKey) key(pair.get(0)), (PrivateKey) key(pair.get(1)));
  }

  /** Imports a secret, a private key in PKCS #8, or a public key in X.509. */
  HsmKey importKey(byte[] value, Template template) {
    return create("Import", Map.of("value", value), template);
  }

  /** Returns a key of this cluster as it is, and imports any other with these attributes. */
  HsmKey translate(Key key, KeyAttributesMap attributes) throws InvalidKeyException {
    if (key instanceof HsmKey hsmKey && hsmKey.belongsTo(this)) {
      return hsmKey;
    }
    KeyAlgorithm algorithm = KeyAlgorithm.of(key);
    ObjectClassType objectClass =
        switch (Objects.toString(key.getFormat())) {
          case "RAW" -> ObjectClassType.SECRET_KEY;
          case "PKCS#8" -> ObjectClassType.PRIVATE_KEY;
          case "X.509" -> ObjectClassType.PUBLIC_KEY;
          default -> throw new InvalidKeyException("The key has no encoding that can be imported");
        };
    try {
      return importKey(key.getEncoded(), new Template(algorithm, objectClass, attributes));
    } catch (RejectedException e) {
      throw e.as(InvalidKeyException::new);
    }
  }

  HsmKey unwrap(HsmKey key, Object mechanism, Ciphertext ciphertext, Template template) {
    Object wrapped = Map.of("bytes", ciphertext.bytes(), "iv", ciphertext.iv());
    Map<String, Object> arguments =
        Map.of("key", key.reference(), "mechanism", mechanism, "wrapped", wrapped);
    return needing(KeyAttribute.UNWRAP, key, () -> create("Unwrap", arguments, template));
  }

  SecretKey derive(HsmKey key, Object derivation, int length, Template template) {
    Map<String, Object> arguments =
        Map.of("key", key.reference(), "derivation", derivation, "length", length);
    return (SecretKey)
        needing(KeyAttribute.DERIVE, key, () -> create("Derive", arguments, template));
  }

  /** Returns the keys that the user owns or shares, and that match all criteria. */
  List<HsmKey> find(Map<String, Object> criteria) {
    return infos(call("Find", criteria)).stream().map(this::key).toList();
  }

  KeyInfo describe(HsmKey key) {
    return infos(use(key, "Describe")).get(0);
  }

  /** Makes a session key a token key, or finishes an earlier attempt to do so. */
  KeyInfo persist(HsmKey key) {
    return infos(use(key, "Persist")).get(0);
  }

  void delete(HsmKey key) {
    use(key, "Delete");
  }

  /** Returns a secret or a private key in PKCS #8, or null if the key may not be extracted. */
  byte[] export(HsmKey key) {
    return (byte[]) use(key, "Export");
  }

  /** Returns the shared secret of ECDH, or null if it may not leave the HSMs. */
  byte[] agree(HsmKey key, byte[] peerPoint, int length) {
    return (byte[])
        use(key, KeyAttribute.DERIVE, "Agree", Map.of("public", peerPoint, "length", length));
  }

  Ciphertext wrap(HsmKey key, Object mechanism, HsmKey target) {
    return Ciphertext.of(
        use(
            key,
            KeyAttribute.WRAP,
            "Wrap",
            Map.of("mechanism", mechanism, "target", target.reference())));
  }

  /** Returns a signature or a MAC. */
  byte[] sign(HsmKey key, Object algorithm, byte[] data) {
    return (byte[])
        use(key, KeyAttribute.SIGN, "Sign", Map.of("algorithm", algorithm, "data", data));
  }

  boolean verify(HsmKey key, Object algorithm, byte[] data, byte[] signature) {
    return (Boolean)
        use(
            key,
            KeyAttribute.VERIFY,
            "Verify",
            Map.of("algorithm", algorithm, "data", data, "signature", signature));
  }

  Ciphertext encrypt(HsmKey key, Object algorithm, byte[] data) {
    return Ciphertext.of(
        use(key, KeyAttribute.ENCRYPT, "Encrypt", Map.of("algorithm", algorithm, "data", data)));
  }

  byte[] decrypt(HsmKey key, Object algorithm, byte[] data) {
    return (byte[])
        use(key, KeyAttribute.DECRYPT, "Decrypt", Map.of("algorithm", algorithm, "data", data));
  }

  private HsmKey create(String creation, Map<String, Object> arguments, Template template) {
    Map<String, Object> all = new HashMap<>(arguments);
    all.put("template", template.fields());
    KeyInfo info = infos(call("Create", Map.of(creation, all))).get(0);
    // The HSMs do not store for which hash function an HMAC key is meant.
    return info.objectClass() == ObjectClassType.SECRET_KEY
        ? new HsmSecretKey(this, info, template.algorithm().jcaName)
        : key(info);
  }

  private static List<KeyInfo> infos(Object response) {
    return ((List<?>) response).stream().map(KeyInfo::new).toList();
  }

  private HsmKey key(KeyInfo info) {
    boolean isPublic = info.objectClass() == ObjectClassType.PUBLIC_KEY;
    return switch (info.algorithm()) {
      case RSA -> isPublic ? new HsmRsaPublicKey(this, info) : new HsmRsaPrivateKey(this, info);
      case EC -> isPublic ? new HsmEcPublicKey(this, info) : new HsmEcPrivateKey(this, info);
      case ED25519 -> isPublic ? new HsmEdPublicKey(this, info) : new HsmEdPrivateKey(this, info);
      case ML_DSA -> isPublic ? new HsmPublicKey(this, info) : new HsmPrivateKey(this, info);
      default -> new HsmSecretKey(this, info, info.algorithm().jcaName);
    };
  }

  private Object use(
      HsmKey key, KeyAttribute use, String operation, Map<String, Object> arguments) {
    return needing(use, key, () -> use(key, Map.of(operation, arguments)));
  }

  /** Runs an operation. If it is rejected because the key may not be used so, says that. */
  private static <T> T needing(KeyAttribute use, HsmKey key, Supplier<T> operation) {
    try {
      return operation.get();
    } catch (RejectedException e) {
      if (e.kind() == RejectedException.Kind.INVALID_REQUEST) {
        key.requireUse(use);
      }
      throw e;
    }
  }

  private Object use(HsmKey key, Object operation) {
    return call("Use", List.of(key.reference(), operation));
  }

  private Object call(String operation, Object arguments) {
    return call(Map.of(operation, arguments));
  }

  private Object call(Object operation) {
    try {
      return NativeLibrary.send(Map.of("Call", List.of(id, operation)));
    } finally {
      Reference.reachabilityFence(this);
    }
  }

  /** Encrypted bytes and their AES-GCM IV, which is empty for other algorithms. */
  record Ciphertext(byte[] bytes, byte[] iv) {
    private static Ciphertext of(Object response) {
      Map<?, ?> fields = (Map<?, ?>) response;
      return new Ciphertext((byte[]) fields.get("bytes"), (byte[]) fields.get("iv"));
    }
  }
}
