package com.amazonaws.cloudhsm.jce.provider;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** The settings for connecting to one cluster. */
public final class CloudHsmCluster {
  private final String identifier;
  private final Map<String, Object> settings;

  private CloudHsmCluster(Builder builder) {
    identifier = builder.identifier;
    settings =
        Map.of(
            "hsm_ca_file", builder.caFile,
            "servers", builder.servers.stream().map(CloudHsmServer::settings).toList(),
            "options", Map.of("disable_key_availability_check", !builder.checksAvailability));
  }

  /** Returns a new builder. */
  public static Builder builder() {
    return new Builder();
  }

  /** Returns the name for the cluster's provider, or null. */
  String identifier() {
    return identifier;
  }

  /** Returns the settings in the layout of the configuration file. */
  Map<String, Object> settings() {
    return settings;
  }

  /** Builds a {@link CloudHsmCluster}. */
  public static final class Builder {
    private final List<CloudHsmServer> servers = new ArrayList<>();
    private String identifier;
    private String caFile = "/opt/cloudhsm/etc/customerCA.crt";
    private boolean checksAvailability = true;

    private Builder() {}

    /** Sets the name of the cluster's provider. The default is a random name. */
    public Builder withClusterUniqueIdentifier(String identifier) {
      this.identifier = identifier;
      return this;
    }

    /** Sets the path of the cluster's CA certificate. */
    public Builder withHsmCAFilePath(String path) {
      caFile = Objects.requireNonNull(path, "path");
      return this;
    }

    /** Has no effect, because the HSMs report their type. */
    public Builder withClusterType(String type) {
      return this;
    }

    /** Adds an HSM. One is enough: the provider discovers the others. */
    public Builder withServer(CloudHsmServer server) {
      servers.add(Objects.requireNonNull(server, "server"));
      return this;
    }

    /**
     * Sets an option.
     *
     * @throws IllegalArgumentException if the value is not a Boolean
     */
    public Builder withOptions(OptionalParameters option, Object value) {
      if (!(value instanceof Boolean enabled)) {
        throw new IllegalArgumentException(option + " must be a Boolean");
      }
      if (option == OptionalParameters.KEY_AVAILABILITY_CHECK) {
        checksAvailability = enabled;
      }
      return this;
    }

    /**
     * Returns the settings.
     *
     * @throws IllegalStateException if no server was added
     */
    public CloudHsmCluster build() {
      if (servers.isEmpty()) {
        throw new IllegalStateException("A cluster needs at least one server");
      }
      return new CloudHsmCluster(this);
    }
  }
}
