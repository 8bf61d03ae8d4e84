#pragma once

#include <weir/runtime/bytes.h>
#include <weir/runtime/result.h>

#include <cstddef>
#include <string>

// A list of standings has the lowest byte strings that were offered to it: a uint32 count, then the
// elements from the highest to the lowest. An empty string is the empty list.

namespace weir::internal {

enum class Admission {
  kRejected,
  kTied,  // equal to the highest element of a full list, which is unchanged
  kEntered,
};

// Appends the new list to `out` if the result is kEntered. Errors: kCorrupt.
Result<Admission> offer_standing(ByteView list, std::size_t size_max, ByteView standing,
                                 std::string& out);
// Errors: kCorrupt, also if the list is empty.
Result<ByteView> worst_standing(ByteView list);

// Removes an element that is not null from the front of `rest`. Errors: kCorrupt.
Result<ByteView> take_bytes(ByteView& rest);

}  // namespace weir::internal
