package com.amazonaws.cloudhsm.jce.provider;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The subset of CBOR (RFC 8949) in which the provider talks to its native library: null, booleans,
 * integers, byte arrays, strings, lists and maps, all of definite length.
 */
final class Cbor {
  private static final int UNSIGNED = 0;
  private static final int NEGATIVE = 1;
  private static final int BYTES = 2;
  private static final int TEXT = 3;
  private static final int ARRAY = 4;
  private static final int MAP = 5;
  private static final int SIMPLE = 7;

  private static final int FALSE = 20;
  private static final int TRUE = 21;
  private static final int NULL = 22;

  /** Arguments from this value on say how many bytes follow: 1, 2, 4 or 8. */
  private static final int ONE_BYTE = 24;

  private Cbor() {}

  static byte[] encode(Object value) {
    ByteQueue out = new ByteQueue();
    write(out, value);
    return out.takeAll();
  }

  static Object decode(byte[] encoded) {
    return read(ByteBuffer.wrap(encoded));
  }

  private static void write(ByteQueue out, Object value) {
    if (value == null) {
      writeHead(out, SIMPLE, NULL);
    } else if (value instanceof Boolean flag) {
      writeHead(out, SIMPLE, flag ? TRUE : FALSE);
    } else if (value instanceof Integer || value instanceof Long) {
      long number = ((Number) value).longValue();
      writeHead(out, number < 0 ? NEGATIVE : UNSIGNED, number < 0 ? ~number : number);
    } else if (value instanceof byte[] bytes) {
      writeString(out, BYTES, bytes);
    } else if (value instanceof String text) {
      writeString(out, TEXT, text.getBytes(UTF_8));
    } else if (value instanceof List<?> list) {
      writeHead(out, ARRAY, list.size());
      list.forEach(element -> write(out, element));
    } else if (value instanceof Map<?, ?> map) {
      writeHead(out, MAP, map.size());
      for (Map.Entry<?, ?> entry : map.entrySet()) {
        write(out, entry.getKey());
        write(out, entry.getValue());
      }
    } else {
      throw new IllegalArgumentException("Cannot encode " + value.getClass());
    }
  }

  private static void writeString(ByteQueue out, int type, byte[] bytes) {
    writeHead(out, type, bytes.length);
    out.add(bytes, 0, bytes.length);
  }

  private static void writeHead(ByteQueue out, int type, long argument) {
    if (argument < ONE_BYTE) {
      out.add((byte) (type << 5 | (int) argument));
      return;
    }
    out.add((byte) (type << 5 | ONE_BYTE + 3));
    out.add(ByteBuffer.allocate(Long.BYTES).putLong(argument).array(), 0, Long.BYTES);
  }

  private static Object read(ByteBuffer in) {
    int head = Byte.toUnsignedInt(in.get());
    long argument = readArgument(in, head & 0x1f);
    return switch (head >> 5) {
      case UNSIGNED -> argument;
      case BYTES -> readBytes(in, argument);
      case TEXT -> new String(readBytes(in, argument), UTF_8);
      case ARRAY -> readList(in, argument);
      case MAP -> readMap(in, argument);
      case SIMPLE -> argument == NULL ? null : Boolean.valueOf(argument == TRUE);
      default -> throw new IllegalArgumentException("Cannot decode the initial byte " + head);
    };
  }

  private static long readArgument(ByteBuffer in, int info) {
    if (info < ONE_BYTE) {
      return info;
    }
    long argument = 0;
    for (int i = 0; i < 1 << (info - ONE_BYTE); i++) {
      argument = argument << Byte.SIZE | Byte.toUnsignedLong(in.get());
    }
    return argument;
  }

  private static byte[] readBytes(ByteBuffer in, long length) {
    byte[] bytes = new byte[Math.toIntExact(length)];
    in.get(bytes);
    return bytes;
  }

  private static List<Object> readList(ByteBuffer in, long size) {
    List<Object> list = new ArrayList<>();
    for (long i = 0; i < size; i++) {
      list.add(read(in));
    }
    return list;
  }

  private static Map<Object, Object> readMap(ByteBuffer in, long size) {
    Map<Object, Object> map = new HashMap<>();
    for (long i = 0; i < size; i++) {
      map.put(read(in), read(in));
    }
    return map;
  }
}
