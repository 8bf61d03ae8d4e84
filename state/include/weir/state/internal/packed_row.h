#pragma once

#include <weir/runtime/bytes.h>

#include <string>

// The members of a described struct in the machine's own representation, for the way from the reader
// of a file to a task. A packed row never leaves its process (docs/adr/0069).

namespace weir::internal {

struct JsonShape;

// A type that JsonSerde reads by its description.
struct RowType {
  const JsonShape* shape = nullptr;  // null for any other type
  void* (*create)() = nullptr;
  void (*destroy)(void* row) = nullptr;
};

// False if the type has a container, or a member that the program converts.
bool can_pack(const JsonShape& shape);
// Requires: can_pack().
void pack_row(const JsonShape& shape, void* row, std::string& out);
// Overwrites every described member. Requires: pack_row() wrote the bytes with this shape.
void unpack_row(ByteView bytes, const JsonShape& shape, void* row);

// Reads a document that has only one reading: every member is there under its own name, a time has
// an offset or is a count between 1981 and 2199, and a decimal is a number without surplus places.
// For any other document, it returns false, and `row` is partly overwritten.
bool read_plain_json(ByteView bytes, const JsonShape& shape, void* row);

}  // namespace weir::internal
