package com.amazonaws.cloudhsm.jce.provider;

import java.util.HashMap;
import java.util.Map;

/** The address of an HSM. */
public final class CloudHsmServer {
  private final Map<String, Object> settings;

  private CloudHsmServer(Map<String, Object> settings) {
    this.settings = Map.copyOf(settings);
  }

  /** Returns a new builder. */
  public static Builder builder() {
    return new Builder();
  }

  /** Returns the server's entry in the layout of the configuration file. */
  Map<String, Object> settings() {
    return settings;
  }

  /** Builds a {@link CloudHsmServer}. */
  public static final class Builder {
    private final Map<String, Object> settings = new HashMap<>();

    private Builder() {}

    /** Sets the IP address or host name, which is required. */
    public Builder withHostIP(String host) {
      settings.put("hostname", host);
      return this;
    }

    /** Sets the port, if it is not the default. */
    public Builder withPort(int port) {
      settings.put("port", port);
      return this;
    }

    /** Returns the server. */
    public CloudHsmServer build() {
      return new CloudHsmServer(settings);
    }
  }
}
