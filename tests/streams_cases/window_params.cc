#include "tests/streams_cases/window_params.h"

namespace weir::streams_cases {
namespace {

std::chrono::milliseconds duration_param(const Params& params, const std::string& name) {
  return std::chrono::milliseconds(params.number(name).value_or(0));
}

}  // namespace

Result<TimeWindows> time_windows(const Params& window) {
  const std::string kind = window.text("kind", "");
  const Grace grace{duration_param(window, "grace")};
  if (kind == "tumbling") {
    return TimeWindows::tumbling(duration_param(window, "size"), grace);
  }
  if (kind == "hopping") {
    return TimeWindows::hopping(duration_param(window, "size"), duration_param(window, "advance"),
                                grace);
  }
  if (kind == "sliding") {
    return TimeWindows::sliding(duration_param(window, "diff"), grace);
  }
  if (kind == "unlimited") {
    return TimeWindows::unlimited(window.number("start").value_or(0));
  }
  return unknown("window kind '" + kind + "'");
}

SessionWindows session_windows(const Params& window) {
  return SessionWindows::with_gap(duration_param(window, "gap"),
                                  Grace{duration_param(window, "grace")});
}

Suppressed suppress_rule(const Params& suppress) {
  Suppressed rule = suppress.text("kind") == "windowCloses"
                        ? Suppressed::until_window_closes()
                        : Suppressed::until_time_limit(duration_param(suppress, "limit"));
  if (const auto records = suppress.number("maxRecords")) {
    rule = rule.max_records(static_cast<std::uint64_t>(*records));
  }
  if (const auto bytes = suppress.number("maxBytes")) {
    rule = rule.max_bytes(static_cast<std::uint64_t>(*bytes));
  }
  return suppress.text("full") == "emitEarly" ? rule.emit_early_when_full() : rule;
}

std::optional<std::int64_t> number_after(std::string_view prefix, const std::string& text) {
  if (!text.starts_with(prefix)) {
    return std::nullopt;
  }
  return std::stoll(text.substr(prefix.size()));
}

}  // namespace weir::streams_cases
