#include <weir/operators/suppressed.h>

namespace weir {

Suppressed Suppressed::until_window_closes() {
  return Suppressed(internal::SuppressOptions{.until_window_closes = true});
}

Suppressed Suppressed::until_time_limit(std::chrono::milliseconds limit) {
  return Suppressed(internal::SuppressOptions{.delay_ms = limit.count()});
}

Suppressed Suppressed::named(std::string_view name) const {
  Suppressed changed = *this;
  changed.options_.name = name;
  return changed;
}

Suppressed Suppressed::max_records(std::uint64_t records) const {
  Suppressed changed = *this;
  changed.options_.records_max = records;
  return changed;
}

Suppressed Suppressed::max_bytes(std::uint64_t bytes) const {
  Suppressed changed = *this;
  changed.options_.bytes_max = bytes;
  return changed;
}

Suppressed Suppressed::emit_early_when_full() const {
  Suppressed changed = *this;
  changed.options_.emits_early = true;
  return changed;
}

}  // namespace weir
