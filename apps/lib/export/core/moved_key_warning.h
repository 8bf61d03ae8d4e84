#pragma once

#include <weir/runtime/internal/topic_growth.h>
#include <weir/runtime/record.h>

#include <cstdint>
#include <string>
#include <vector>

namespace weir::exporting {

// A tombstone leaves no trace in a destination, so an older record of its key that is read later
// from another partition brings the key back. Warns once if an export sees both tombstones and a
// key outside its default partition that no ordered growth explains.
class MovedKeyWarning {
 public:
  // A key may be where `hash` puts it among any of these partition counts.
  void expect(internal::KeyHash hash, std::vector<std::int32_t> counts);
  void observe(const std::string& topic, const RecordBlock& block);

 private:
  internal::KeyHash hash_ = internal::KeyHash::kMurmur2;
  std::vector<std::int32_t> counts_;
  bool has_tombstone_ = false;
  bool has_moved_key_ = false;
};

}  // namespace weir::exporting
