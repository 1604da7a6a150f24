package com.amazonaws.cloudhsm.jce.provider;

import java.util.Arrays;

/** A growing buffer that wipes the bytes which leave it, because they may be secret. */
final class ByteQueue {
  private byte[] bytes = new byte[0];
  private int size;

  int size() {
    return size;
  }

  void add(byte value) {
    reserve(1);
    bytes[size++] = value;
  }

  void add(byte[] source, int offset, int length) {
    // The JCA passes null for an empty input.
    if (length > 0) {
      reserve(length);
      System.arraycopy(source, offset, bytes, size, length);
      size += length;
    }
  }

  /** Returns the contents followed by more bytes, and leaves the queue unchanged. */
  byte[] followedBy(byte[] source, int offset, int length) {
    byte[] all = Arrays.copyOf(bytes, Math.addExact(size, length));
    if (length > 0) {
      System.arraycopy(source, offset, all, size, length);
    }
    return all;
  }

  byte[] toByteArray() {
    return Arrays.copyOf(bytes, size);
  }

  byte[] takeAll() {
    byte[] all = toByteArray();
    clear();
    return all;
  }

  void clear() {
    Arrays.fill(bytes, 0, size, (byte) 0);
    size = 0;
  }

  private void reserve(int length) {
    int needed = Math.addExact(size, length);
    if (needed > bytes.length) {
      byte[] larger = Arrays.copyOf(bytes, Math.max(needed, 2 * bytes.length + 64));
      Arrays.fill(bytes, (byte) 0);
      bytes = larger;
    }
  }
}
