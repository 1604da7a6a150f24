package com.amazonaws.cloudhsm.jce.provider;

import java.util.HashMap;
import java.util.Map;

/** The settings of the native library's log. The first provider in a process decides them. */
public final class CloudHsmLoggingConfig {
  private final Map<String, Object> settings;

  private CloudHsmLoggingConfig(Map<String, Object> settings) {
    this.settings = new HashMap<>(settings);
  }

  /** Returns a new builder. */
  public static Builder builder() {
    return new Builder();
  }

  /** Returns the settings in the layout of the configuration file. */
  Map<String, Object> settings() {
    return settings;
  }

  /** Builds a {@link CloudHsmLoggingConfig}. */
  public static final class Builder {
    private final Map<String, Object> settings = new HashMap<>();

    private Builder() {}

    /** Sets the destination: {@code file}, or {@code term} for standard error. */
    public Builder withLogType(String type) {
      settings.put("log_type", type);
      return this;
    }

    /** Sets the path of the log file. */
    public Builder withLogFile(String path) {
      settings.put("log_file", path);
      return this;
    }

    /** Sets the verbosity: error, warn, info, debug or trace. */
    public Builder withLogLevel(String level) {
      settings.put("log_level", level);
      return this;
    }

    /** Sets the rotation interval: hourly, daily or weekly. */
    public Builder withLogInterval(String interval) {
      settings.put("log_interval", interval);
      return this;
    }

    /** Returns the settings. */
    public CloudHsmLoggingConfig build() {
      return new CloudHsmLoggingConfig(settings);
    }
  }
}
