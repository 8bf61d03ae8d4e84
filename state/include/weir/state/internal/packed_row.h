#pragma once

#include <weir/runtime/bytes.h>
#include <weir/runtime/result.h>

#include <string>
#include <string_view>

// The members of a described struct in the machine's own representation, for the way from the reader
// of a file to a task. A packed row never leaves its process (docs/adr/0069).

namespace weir::internal {

struct JsonShape;

// A type that JsonSerde reads by its description.
struct RowType {
  const JsonShape* shape = nullptr;  // null for any other type
  void* (*create)() = nullptr;       // a value of the source, which can be an optional of the type
  void (*destroy)(void* value) = nullptr;
  void* (*row_in)(void* value) = nullptr;  // what the shape describes
};

// False if the type has an unordered container, or a member that the program converts.
bool can_pack(const JsonShape& shape);
// Requires: can_pack().
void pack_row(const JsonShape& shape, void* row, std::string& out);
// Overwrites every described member. Requires: pack_row() wrote the bytes with this shape.
void unpack_row(ByteView bytes, const JsonShape& shape, void* row);

// A member of a document's outer object, whose text the reader finds on its way.
struct WantedMember {
  std::string_view name;       // empty if none is wanted
  std::string_view json = {};  // of the first with exactly that name; empty if it was not found
};

// As read_shaped_json(). It does not find the member in a document of a rare form.
Status read_json_row(ByteView bytes, const JsonShape& shape, void* row, WantedMember& wanted);

// Reads a document that has only one reading: no member is missing beside an unknown one, a time has
// an offset or is a count between 1981 and 2199, and a decimal is a number without surplus places.
// For any other document, it returns false, and `row` is partly overwritten.
bool read_plain_json(ByteView bytes, const JsonShape& shape, void* row, WantedMember& wanted);

}  // namespace weir::internal
