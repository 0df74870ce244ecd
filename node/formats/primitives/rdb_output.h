// Writes the primitives of the RDB format that values consist of: into a file (RdbEncoder), or into the records that a
// snapshot hands to its writer (RecordStream), which leaves the encoding of strings to the writer.
#pragma once

#include <cstdint>
#include <string_view>

namespace holdfast::node {

class RdbOutput {
 public:
  virtual ~RdbOutput() = default;

  virtual void put_bytes(std::string_view bytes) = 0;
  // Writes a string in its shortest form: integer, LZF or raw.
  virtual void put_string(std::string_view text) = 0;
  // Begins a string of `size` bytes. Only put_string_piece() may be called until the string is complete.
  virtual void begin_string(uint64_t size) { put_length(size); }
  virtual void put_string_piece(std::string_view piece) { put_bytes(piece); }
  void put_byte(uint8_t byte) { put_bytes({reinterpret_cast<const char*>(&byte), 1}); }
  void put_little_endian(uint64_t number, size_t bytes);
  void put_length(uint64_t length);
  // Writes an integer as a string.
  void put_integer_string(int64_t number);
  // Writes an integer in the shortest integer encoding that fits.
  void put_encoded_integer(int32_t number);
};

}  // namespace holdfast::node
