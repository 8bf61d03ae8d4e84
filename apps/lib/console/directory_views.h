#pragma once

#include "apps/lib/console/view_source.h"

#include <weir/runtime/thread_annotations.h>

#include <map>
#include <memory>
#include <optional>
#include <string>

namespace weir::console {

// Follows a data directory without holding it. Reads go to the cluster of a node that runs on it,
// or else to the process that holds it, or else to its files. Only a write to a directory that
// nobody serves holds it, for the duration of that request.
class DirectoryViews final : public ViewSource {
 public:
  DirectoryViews(std::string path, ConsoleScope scope,
                 std::map<std::string, std::string> client_properties);

  Identity identity() const override { return {"directory", path_}; }
  Result<std::shared_ptr<const LogView>> view(ViewUse use) override;

 private:
  // Who uses the directory at the moment.
  struct Occupant {
    std::optional<log::NodeAccess> node = {};
    std::optional<log::NodeAccess> holder = {};
    // Changes when a view must be replaced. Empty if the files can change at any time.
    std::string version = {};
  };

  Occupant find_occupant() const;
  Result<std::unique_ptr<Backend>> open_backend(const Occupant& occupant, ViewUse use) const;
  Result<std::shared_ptr<const LogView>> open_view(const Occupant& occupant, ViewUse use) const;

  const std::string path_;
  const ConsoleScope scope_;
  const std::map<std::string, std::string> client_properties_;

  Mutex mutex_;  // held while a view is opened, because all waiting requests need that one
  std::shared_ptr<const LogView> current_ WEIR_GUARDED_BY(mutex_);
  std::string version_ WEIR_GUARDED_BY(mutex_);
  MonotonicTime stale_at_ WEIR_GUARDED_BY(mutex_) = {};  // if `version_` is empty
};

}  // namespace weir::console
