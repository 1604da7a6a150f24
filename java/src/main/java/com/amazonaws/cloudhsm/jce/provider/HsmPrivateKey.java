package com.amazonaws.cloudhsm.jce.provider;

import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Optional;

/** A private key in a cluster. Its secret parts are null unless clear extraction is enabled. */
class HsmPrivateKey extends HsmKey implements PrivateKey {
  private static final long serialVersionUID = 1L;

  HsmPrivateKey(Cluster cluster, KeyInfo info) {
    super(cluster, info);
  }

  @Override
  public String getFormat() {
    return isExportable() ? "PKCS#8" : null;
  }

  @Override
  public byte[] getEncoded() {
    return export();
  }

  /** Returns a copy of the key in software, if it may be extracted. */
  <K extends PrivateKey> Optional<K> extract(Class<K> type) {
    KeyFactory factory = Jdk.keyFactory(info().algorithm());
    return Optional.ofNullable(export())
        .map(PKCS8EncodedKeySpec::new)
        .map(spec -> type.cast(Jdk.get(() -> factory.generatePrivate(spec))));
  }
}
