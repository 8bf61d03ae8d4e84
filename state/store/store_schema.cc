#include <weir/state/store_schema.h>

namespace weir::state {

std::string_view store_kind_name(StoreKind kind) {
  switch (kind) {
    case StoreKind::kKeyValue:
      return "key-value";
    case StoreKind::kWindow:
      return "window";
    case StoreKind::kWindowWithDuplicates:
      return "window-with-duplicates";
    case StoreKind::kSession:
      return "session";
    case StoreKind::kVersioned:
      return "versioned";
    case StoreKind::kKeyValueWithHeaders:
      return "key-value-with-headers";
  }
  return "unknown";
}

}  // namespace weir::state
