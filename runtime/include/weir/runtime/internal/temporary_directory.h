#pragma once

#include <weir/runtime/result.h>

#include <string>
#include <string_view>

// Not part of the public API.

namespace weir::internal {

// A private directory, which is removed with its contents on destruction. It is under TMPDIR, or
// else under /tmp, or under /var/tmp if /tmp is in memory.
class TemporaryDirectory {
 public:
  TemporaryDirectory() = default;
  TemporaryDirectory(const TemporaryDirectory&) = delete;
  TemporaryDirectory& operator=(const TemporaryDirectory&) = delete;
  ~TemporaryDirectory();

  // Creates it with a name that starts with `prefix`, and returns its path. Call it once.
  // Errors: kIo.
  Result<std::string> create(std::string_view prefix);

 private:
  std::string path_;
};

}  // namespace weir::internal
