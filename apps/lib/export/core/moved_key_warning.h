#pragma once

#include <weir/runtime/record.h>

#include <cstddef>
#include <string>

namespace weir::exporting {

// A tombstone leaves no trace in a destination, so an older record of its key that is read later
// from another partition brings the key back. Warns once if an export sees both tombstones and a
// key outside its default partition, as after the topic has grown.
class MovedKeyWarning {
 public:
  void observe(const std::string& topic, const RecordBlock& block, std::size_t partitions);

 private:
  bool has_tombstone_ = false;
  bool has_moved_key_ = false;
};

}  // namespace weir::exporting
