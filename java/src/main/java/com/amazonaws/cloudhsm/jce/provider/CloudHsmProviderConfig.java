package com.amazonaws.cloudhsm.jce.provider;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;

/** The configuration of a {@link CloudHsmProvider} that does not use the configuration file. */
public final class CloudHsmProviderConfig {
  private final CloudHsmCluster cluster;
  private final CloudHsmLoggingConfig logging;

  private CloudHsmProviderConfig(Builder builder) {
    cluster = Objects.requireNonNull(builder.cluster, "cluster");
    logging = builder.logging;
  }

  /** Returns a new builder. */
  public static Builder builder() {
    return new Builder();
  }

  String providerName() {
    return Objects.requireNonNullElseGet(cluster.identifier(), () -> UUID.randomUUID().toString());
  }

  /** Returns the settings in the layout of the configuration file. */
  Map<String, Object> settings() {
    return Map.of(
        "clusters",
        List.of(Map.of("cluster", cluster.settings())),
        "logging",
        logging == null ? Map.of() : logging.settings());
  }

  /** Builds a {@link CloudHsmProviderConfig}. */
  public static final class Builder {
    private CloudHsmCluster cluster;
    private CloudHsmLoggingConfig logging;

    private Builder() {}

    /** Sets the cluster, which is required. */
    public Builder withCluster(CloudHsmCluster cluster) {
      this.cluster = cluster;
      return this;
    }

    /** Sets the log. By default, warnings go to standard error. */
    public Builder withCloudHsmLogging(CloudHsmLoggingConfig logging) {
      this.logging = logging;
      return this;
    }

    /** Returns the configuration. */
    public CloudHsmProviderConfig build() {
      return new CloudHsmProviderConfig(this);
    }
  }
}
