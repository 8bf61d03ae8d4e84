#pragma once

#include <weir/runtime/bytes.h>
#include <weir/runtime/result.h>

#include <cstdint>
#include <map>
#include <set>
#include <string>

namespace weir::internal {

// The layouts of one named value in all sessions of a topic.
struct ValueType {
  std::set<std::string> current = {};  // several only if one program has used them side by side
  std::set<std::string> earlier = {};  // with Avro; some values may still have them
  std::string converting_to = {};      // the target of an upgrade that has not finished

  // A stored layout that `layout` cannot read; empty if there is none.
  std::string obstacle(const std::string& layout) const;
  // Makes `layout` the only current one.
  void replace(const std::string& layout);
};

// By the session_hash() of the name, because a name can hold a user's data.
using ValueTypes = std::map<std::uint64_t, ValueType>;

// The format is in docs/internals/formats/recorded_plan.md.
std::string encode_value_types(const ValueTypes& types);
// Errors: kCorrupt.
Result<ValueTypes> decode_value_types(ByteView bytes);

}  // namespace weir::internal
