#pragma once

#include "apps/lib/console/log_view.h"

#include <weir/console/console.h>

#include <memory>
#include <string>

namespace weir::console {

enum class ViewUse { kRead, kWrite };

// Gives each request its view of the log. The view is shared because a request can still be using
// it when the source has changed to another.
// Threading: thread-safe.
class ViewSource {
 public:
  struct Identity {
    std::string kind;  // "directory", "cluster" or "other"
    std::string name;  // empty if it is unknown
  };

  virtual ~ViewSource() = default;
  virtual Identity identity() const = 0;
  virtual Result<std::shared_ptr<const LogView>> view(ViewUse use) = 0;
};

// The view of a backend that the program has opened, completed from `scope`.
Result<LogView> make_view(Backend& backend, const ConsoleScope& scope);
// A source that always gives that view.
Result<std::unique_ptr<ViewSource>> make_fixed_views(Backend& backend, const ConsoleScope& scope);

}  // namespace weir::console
