package com.amazonaws.cloudhsm.jce.provider;

import com.amazonaws.cloudhsm.jce.jni.exception.ProviderInitializationException;
import com.amazonaws.cloudhsm.jce.provider.authentication.AuthenticationStrategyCallback;
import java.io.IOException;
import java.security.AuthProvider;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import javax.security.auth.Subject;
import javax.security.auth.callback.CallbackHandler;
import javax.security.auth.callback.PasswordCallback;
import javax.security.auth.login.LoginException;

/**
 * A JCA provider whose keys are in one cluster of HSMs. It is thread-safe.
 *
 * <p>If the system properties or environment variables {@code HSM_USER} and {@code HSM_PASSWORD}
 * are set, the constructor logs that user in. Otherwise, call {@link #login}. The provider renews
 * the login after a lost connection, and fails over between HSMs.
 */
public final class CloudHsmProvider extends AuthProvider {
  /** The name of a provider that uses the configuration file. */
  public static final String PROVIDER_NAME = "CloudHSM";

  /** The type of the provider's key store. */
  public static final String CLOUDHSM_KEYSTORE_TYPE = "CloudHSM";

  private static final long serialVersionUID = 1L;

  /** The version of Client SDK whose interface this is. */
  private static final String VERSION = "5.18.0";

  private final transient Cluster cluster;
  private final transient Login login;

  /**
   * Connects to the cluster in {@code /opt/cloudhsm/etc/cloudhsm-jce.cfg}, or in the file that the
   * system property or environment variable {@code CLOUDHSM_CONFIG_FILENAME} names.
   *
   * @throws IOException if the native library cannot be loaded
   * @throws ProviderInitializationException if the configuration is invalid or no HSM responds
   * @throws LoginException if the implicit login fails
   */
  public CloudHsmProvider() throws IOException, ProviderInitializationException, LoginException {
    this(PROVIDER_NAME, Cluster.openDefault());
  }

  /**
   * Connects to the cluster of a configuration. The provider is named after the cluster's
   * identifier, and has its own login.
   *
   * @throws IOException if the native library cannot be loaded
   * @throws ProviderInitializationException if the configuration is invalid or no HSM responds
   * @throws LoginException if the implicit login fails
   */
  public CloudHsmProvider(CloudHsmProviderConfig config)
      throws IOException, ProviderInitializationException, LoginException {
    this(config.providerName(), Cluster.open(config));
  }

  private CloudHsmProvider(String name, Cluster cluster) throws LoginException {
    super(name, VERSION, "CloudHSM JCE provider");
    this.cluster = cluster;
    login = new Login(cluster);
    addKeyServices();
    addCiphers();
    addSignatures();
    for (Hash hash : Hash.values()) {
      addServicesWith(hash);
    }
    if (cluster.allowsEcdhWithoutKdf()) {
      add("KeyAgreement", "ECDH", HsmKeyAgreement.class, () -> new HsmKeyAgreement(cluster, null));
    }
    add("Mac", "AESCMAC", HsmMac.class, () -> HsmMac.cmac(cluster));
    add("SecureRandom", "AES-CTR-DRBG", HsmSecureRandom.class, () -> new HsmSecureRandom(cluster));
    add("KeyStore", CLOUDHSM_KEYSTORE_TYPE, HsmKeyStore.class, this::newKeyStore);
    login.logInImplicitly();
  }

  /**
   * Logs a crypto user in. The handler fills either a {@link PasswordCallback} with {@code
   * user:password}, or an {@link AuthenticationStrategyCallback}.
   *
   * @param subject ignored
   * @param handler the source of the credentials, or null for that of {@link #setCallbackHandler}
   * @throws IllegalStateException if the constructor has logged a user in
   */
  @Override
  public void login(Subject subject, CallbackHandler handler) throws LoginException {
    login.logIn(handler);
  }

  /** Logs the user out, if there is one, which deletes all session keys. */
  @Override
  public void logout() throws LoginException {
    login.logOut();
  }

  @Override
  public void setCallbackHandler(CallbackHandler handler) {
    login.setDefaultHandler(handler);
  }

  /**
   * Compares by identity, because providers with the same services may serve different clusters.
   */
  @Override
  public boolean equals(Object other) {
    return this == other;
  }

  @Override
  public int hashCode() {
    return System.identityHashCode(this);
  }

  HsmKeyStore newKeyStore() {
    return new HsmKeyStore(cluster);
  }

  private void addKeyServices() {
    for (KeyAlgorithm algorithm : KeyAlgorithm.values()) {
      String name = algorithm.jcaName;
      if (algorithm.isSecret()) {
        add(
            "KeyGenerator",
            name,
            HsmKeyGenerator.class,
            () -> new HsmKeyGenerator(cluster, algorithm));
        add(
            "SecretKeyFactory",
            name,
            HsmSecretKeyFactory.class,
            () -> new HsmSecretKeyFactory(cluster, algorithm));
      } else {
        String[] aliases =
            algorithm == KeyAlgorithm.ED25519 ? new String[] {"Ed25519"} : new String[0];
        add(
            "KeyPairGenerator",
            name,
            HsmKeyPairGenerator.class,
            () -> new HsmKeyPairGenerator(cluster, algorithm),
            aliases);
        add(
            "KeyFactory",
            name,
            HsmKeyFactory.class,
            () -> new HsmKeyFactory(cluster, algorithm),
            aliases);
      }
    }
  }

  private void addCiphers() {
    for (KeyAlgorithm algorithm : List.of(KeyAlgorithm.AES, KeyAlgorithm.DESEDE)) {
      for (BlockCipher.Mode mode : List.of(BlockCipher.Mode.ECB, BlockCipher.Mode.CBC)) {
        for (BlockCipher.Padding padding : BlockCipher.Padding.values()) {
          add(
              "Cipher",
              algorithm.jcaName + "/" + mode + "/" + padding,
              BlockCipher.class,
              () -> new BlockCipher(cluster, algorithm, mode, padding));
        }
      }
    }
    add(
        "Cipher",
        "AES/CTR/NoPadding",
        BlockCipher.class,
        () ->
            new BlockCipher(
                cluster, KeyAlgorithm.AES, BlockCipher.Mode.CTR, BlockCipher.Padding.NoPadding));
    add("Cipher", "AES/GCM/NoPadding", GcmCipher.class, () -> new GcmCipher(cluster));
    for (AesWrapCipher.Padding padding : AesWrapCipher.Padding.values()) {
      add(
          "Cipher",
          "AESWrap/ECB/" + padding,
          AesWrapCipher.class,
          () -> new AesWrapCipher(cluster, padding));
    }
    addRsaCipher("RSA/ECB/NoPadding", RsaCipher.Scheme.RAW, null);
    addRsaCipher("RSA/ECB/PKCS1Padding", RsaCipher.Scheme.PKCS1, null);
    addRsaCipher("RSA/ECB/OAEPPadding", RsaCipher.Scheme.OAEP, null);
    addRsaCipher("RSAAESWrap/ECB/OAEPPadding", RsaCipher.Scheme.RSA_AES, null);
  }

  private void addSignatures() {
    addSignature("NONEwithRSA", SignatureScheme.PKCS1, null);
    addSignature("NONEwithECDSA", SignatureScheme.ECDSA, null);
    addSignature("Ed25519", SignatureScheme.ED25519, null, "EdDSA");
    addSignature("Ed25519ph", SignatureScheme.ED25519_PH, Hash.SHA512);
    addSignature("ML-DSA", SignatureScheme.ML_DSA, null);
    addSignature("ML-DSA-44", SignatureScheme.ML_DSA_44, null);
    addSignature("ML-DSA-65", SignatureScheme.ML_DSA_65, null);
    addSignature("ML-DSA-87", SignatureScheme.ML_DSA_87, null);
    addSignature("ML-DSA-EXTERNAL-MU", SignatureScheme.ML_DSA_MU, null);
    addSignature("RSASSA-PSS", SignatureScheme.PSS, null);
  }

  private void addServicesWith(Hash hash) {
    String oaep = "/ECB/OAEPWith" + hash.jcaName + "AndMGF1Padding";
    addRsaCipher("RSA" + oaep, RsaCipher.Scheme.OAEP, hash);
    addRsaCipher("RSAAESWrap" + oaep, RsaCipher.Scheme.RSA_AES, hash);
    addSignature(hash + "withRSA", SignatureScheme.PKCS1, hash);
    addSignature(hash + "withRSA/PSS", SignatureScheme.PSS, hash, hash + "withRSAandMGF1");
    addSignature(hash + "withECDSA", SignatureScheme.ECDSA, hash);
    add("Mac", "Hmac" + hash, HsmMac.class, () -> HsmMac.hmac(cluster, hash));
    add(
        "KeyAgreement",
        "ECDHwithX963" + hash + "KDF",
        HsmKeyAgreement.class,
        () -> new HsmKeyAgreement(cluster, hash));
    add(
        "MessageDigest",
        hash.jcaName,
        LocalMessageDigest.class,
        () -> new LocalMessageDigest(hash.newDigest()));
  }

  private void addRsaCipher(String name, RsaCipher.Scheme scheme, Hash hash) {
    add("Cipher", name, RsaCipher.class, () -> new RsaCipher(cluster, scheme, hash));
  }

  private void addSignature(String name, SignatureScheme scheme, Hash hash, String... aliases) {
    add(
        "Signature",
        name,
        HsmSignature.class,
        () -> new HsmSignature(cluster, scheme, hash),
        aliases);
  }

  private <T> void add(
      String type, String name, Class<T> spi, Supplier<T> factory, String... aliases) {
    // Without this attribute, SecureRandom would serialize all calls.
    Map<String, String> attributes =
        type.equals("SecureRandom") ? Map.of("ThreadSafe", "true") : null;
    putService(
        new Service(this, type, name, spi.getName(), List.of(aliases), attributes) {
          @Override
          public Object newInstance(Object parameter) {
            return factory.get();
          }
        });
  }
}
