package com.amazonaws.cloudhsm.jce.provider;

import com.amazonaws.cloudhsm.jce.jni.exception.KeyUsageException;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttribute;
import java.io.IOException;
import java.io.NotSerializableException;
import java.io.ObjectOutputStream;
import java.security.InvalidKeyException;
import java.security.Key;
import java.security.PrivateKey;
import javax.security.auth.DestroyFailedException;
import javax.security.auth.Destroyable;

/** A key in a cluster. Two objects are equal if they name the same key of the same provider. */
abstract class HsmKey implements Key, Destroyable {
  private static final long serialVersionUID = 1L;

  private final transient Cluster cluster;
  private transient volatile KeyInfo info;
  private transient volatile boolean destroyed;

  HsmKey(Cluster cluster, KeyInfo info) {
    this.cluster = cluster;
    this.info = info;
  }

  /**
   * Returns an application's key as a key of this cluster. If it is none, the exception lets the
   * JCA go on to the next provider.
   */
  static HsmKey of(Cluster cluster, Key key) throws InvalidKeyException {
    if (!(key instanceof HsmKey hsmKey) || !hsmKey.belongsTo(cluster)) {
      throw new InvalidKeyException(
          "The key does not belong to this provider; import it with a key factory");
    }
    if (hsmKey.destroyed) {
      throw new InvalidKeyException("The key has been destroyed");
    }
    return hsmKey;
  }

  /**
   * Like {@link #of(Cluster, Key)}, but also checks the key's algorithm and that it allows a use.
   */
  static HsmKey of(Cluster cluster, Key key, KeyAlgorithm algorithm, KeyAttribute use)
      throws InvalidKeyException {
    HsmKey hsmKey = of(cluster, key);
    if (hsmKey.info.algorithm() != algorithm) {
      throw new InvalidKeyException(
          "Expected a key for " + algorithm.jcaName + ", not " + key.getAlgorithm());
    }
    try {
      // The owner may have allowed the use since the attributes were read.
      if (!hsmKey.info.isSet(use)) {
        hsmKey.requireUse(use);
      }
    } catch (KeyUsageException e) {
      // A provider of the JDK has refused a private key before, and the JCA would report only that.
      // So the operation fails instead.
      if (!(key instanceof PrivateKey && Jdk.isChoosingProvider())) {
        throw new InvalidKeyException(e.getMessage(), e);
      }
    } catch (RejectedException e) {
      throw e.as(InvalidKeyException::new);
    }
    return hsmKey;
  }

  @Override
  public String getAlgorithm() {
    return info.algorithm().jcaName;
  }

  /** Deletes the key from all HSMs. */
  @Override
  public void destroy() throws DestroyFailedException {
    try {
      if (!destroyed) {
        cluster.delete(this);
      }
    } catch (RejectedException e) {
      throw e.as(DestroyFailedException::new);
    }
    destroyed = true;
  }

  @Override
  public boolean isDestroyed() {
    return destroyed;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof HsmKey key
        && cluster == key.cluster
        && reference().equals(key.reference());
  }

  @Override
  public int hashCode() {
    return reference().hashCode();
  }

  @Override
  public String toString() {
    return "CloudHSM " + getAlgorithm() + " " + info.objectClass() + " \"" + info.label() + "\"";
  }

  boolean belongsTo(Cluster other) {
    return cluster == other;
  }

  Object reference() {
    return info.reference();
  }

  /** Returns the attributes as they were last read. */
  KeyInfo info() {
    return info;
  }

  /** Reads the attributes again, and returns them. */
  KeyInfo refresh() {
    info = cluster.describe(this);
    return info;
  }

  /** Reads the attributes again, and throws a {@link KeyUsageException} if they forbid a use. */
  void requireUse(KeyAttribute use) {
    if (!refresh().isSet(use)) {
      throw new KeyUsageException("The key's attribute " + use + " is not true: " + this);
    }
  }

  void persist() {
    info = cluster.persist(this);
  }

  boolean isExportable() {
    return cluster.allowsClearExtraction()
        && !destroyed
        && info.isSet(KeyAttribute.EXTRACTABLE)
        && !info.isSet(KeyAttribute.WRAP_WITH_TRUSTED);
  }

  /**
   * Returns a secret or a private key in PKCS #8, or null if it may not leave the HSMs in clear.
   */
  byte[] export() {
    return isExportable() ? cluster.export(this) : null;
  }

  private void writeObject(ObjectOutputStream out) throws IOException {
    throw new NotSerializableException("A key in an HSM cannot be serialized");
  }
}
