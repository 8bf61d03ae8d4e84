#pragma once

#include <utility>

// For Weir's own layers; not a stable API.

namespace weir::internal {

// While its cluster does not respond, a remote log describes a topic as it last knew it, so that
// periodic checks do not block. While one of these lives, it makes this thread wait instead, and
// then fails. Code that must notice a growth before it continues needs that.
//
// Threading: confined to its thread.
class CurrentMetadata {
 public:
  CurrentMetadata() = default;
  ~CurrentMetadata() { is_required() = was_required_; }
  CurrentMetadata(const CurrentMetadata&) = delete;
  CurrentMetadata& operator=(const CurrentMetadata&) = delete;

  static bool is_active() { return is_required(); }

 private:
  static bool& is_required() {
    thread_local bool value = false;
    return value;
  }

  bool was_required_ = std::exchange(is_required(), true);
};

}  // namespace weir::internal
