package com.amazonaws.cloudhsm.jce.provider;

import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttribute;
import java.security.AlgorithmParameters;
import java.security.InvalidAlgorithmParameterException;
import java.security.InvalidKeyException;
import java.security.InvalidParameterException;
import java.security.Key;
import java.security.MessageDigest;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.SignatureException;
import java.security.SignatureSpi;
import java.security.spec.AlgorithmParameterSpec;
import java.security.spec.PSSParameterSpec;
import java.util.List;
import java.util.Map;

/** Signs and verifies in an HSM. If the algorithm has a hash function, only the digest is sent. */
final class HsmSignature extends SignatureSpi {
  private final Cluster cluster;
  private final SignatureScheme scheme;

  /** The hash function in the algorithm's name, or null. */
  private final Hash namedHash;

  private final ByteQueue message = new ByteQueue();
  private Hash hash;
  private MessageDigest digest;
  private int saltLength;
  private boolean hasInput;
  private HsmKey key;

  HsmSignature(Cluster cluster, SignatureScheme scheme, Hash namedHash) {
    this.cluster = cluster;
    this.scheme = scheme;
    this.namedHash = namedHash;
    if (namedHash != null) {
      setHash(namedHash, namedHash.length);
    }
  }

  @Override
  protected void engineInitSign(PrivateKey key) throws InvalidKeyException {
    init(key, KeyAttribute.SIGN);
  }

  @Override
  protected void engineInitVerify(PublicKey key) throws InvalidKeyException {
    init(key, KeyAttribute.VERIFY);
  }

  @Override
  protected void engineUpdate(byte input) throws SignatureException {
    engineUpdate(new byte[] {input}, 0, 1);
  }

  @Override
  protected void engineUpdate(byte[] input, int offset, int length) throws SignatureException {
    requireParameters();
    hasInput = true;
    if (digest == null) {
      message.add(input, offset, length);
    } else {
      digest.update(input, offset, length);
    }
  }

  @Override
  protected byte[] engineSign() throws SignatureException {
    requireParameters();
    try {
      return cluster.sign(key, algorithm(), takeInput());
    } catch (RejectedException e) {
      throw e.as(SignatureException::new);
    }
  }

  @Override
  protected boolean engineVerify(byte[] signature) throws SignatureException {
    requireParameters();
    try {
      return cluster.verify(key, algorithm(), takeInput(), signature);
    } catch (RejectedException e) {
      throw e.as(SignatureException::new);
    }
  }

  @Override
  protected void engineSetParameter(AlgorithmParameterSpec parameters)
      throws InvalidAlgorithmParameterException {
    if (parameters == null) {
      return;
    }
    if (scheme != SignatureScheme.PSS || !(parameters instanceof PSSParameterSpec pss)) {
      throw new InvalidAlgorithmParameterException(
          "Unsupported parameters: " + parameters.getClass().getName());
    }
    Hash chosen =
        Hash.withMask(pss.getDigestAlgorithm(), pss.getMGFAlgorithm(), pss.getMGFParameters());
    if (namedHash != null && chosen != namedHash) {
      throw new InvalidAlgorithmParameterException(
          "The hash function must be " + namedHash.jcaName);
    }
    if (pss.getTrailerField() != PSSParameterSpec.TRAILER_FIELD_BC) {
      throw new InvalidAlgorithmParameterException("The trailer field must be 1");
    }
    if (hasInput) {
      throw new InvalidAlgorithmParameterException("Parameters cannot change after update");
    }
    setHash(chosen, pss.getSaltLength());
  }

  @Override
  protected AlgorithmParameters engineGetParameters() {
    if (scheme != SignatureScheme.PSS || hash == null) {
      return null;
    }
    return Jdk.parameters(
        "RSASSA-PSS",
        "SunRsaSign",
        new PSSParameterSpec(
            hash.jcaName, "MGF1", hash.mask(), saltLength, PSSParameterSpec.TRAILER_FIELD_BC));
  }

  @Deprecated
  @Override
  protected void engineSetParameter(String name, Object value) {
    throw new InvalidParameterException("Unsupported parameter: " + name);
  }

  @Deprecated
  @Override
  protected Object engineGetParameter(String name) {
    throw new InvalidParameterException("Unsupported parameter: " + name);
  }

  private void init(Key candidate, KeyAttribute use) throws InvalidKeyException {
    HsmKey checked = HsmKey.of(cluster, candidate, scheme.keyAlgorithm, use);
    if (scheme.parameterSet != null
        && checked.info().get(KeyAttribute.MLDSA_ALGORITHM) != scheme.parameterSet) {
      throw new InvalidKeyException("Expected a key for " + scheme.parameterSet);
    }
    key = checked;
    takeInput();
  }

  private void setHash(Hash hash, int saltLength) {
    this.hash = hash;
    this.saltLength = saltLength;
    digest = hash.newDigest();
  }

  private void requireParameters() throws SignatureException {
    if (scheme == SignatureScheme.PSS && hash == null) {
      throw new SignatureException("RSASSA-PSS needs a PSSParameterSpec");
    }
  }

  private Object algorithm() {
    Object name =
        scheme == SignatureScheme.PSS ? Map.of(scheme.nativeName, saltLength) : scheme.nativeName;
    return hash == null ? Map.of("Raw", name) : Map.of("Prehashed", List.of(name, hash.nativeName));
  }

  /** Returns the digest or the message, and starts a new message. */
  private byte[] takeInput() {
    hasInput = false;
    return digest == null ? message.takeAll() : digest.digest();
  }
}
