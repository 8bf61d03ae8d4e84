#include "apps/lib/main/why_lines.h"

#include "apps/lib/cli/columns.h"
#include "apps/lib/input/text/escape.h"
#include "apps/lib/main/record_order.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <array>
#include <utility>

namespace weir::main_program {
namespace {

std::string_view cause_kind_name(internal::TraceCause::Kind kind) {
  static constexpr std::array<std::string_view, 5> kNames{"record", "timer", "expiry",
                                                          "window_close", "release"};
  return kNames.at(std::to_underlying(kind));
}

// What tells the rows of one key apart: a window, a session, or the element of a collection.
std::string row_text(const ResultForm& form, const internal::TraceEvent& event) {
  if (const auto window = form.keys().split(event.key)) {
    return form.keys().has_sessions() ? window->start + "/" + window->end : window->start;
  }
  const std::vector<std::string> parts = event.rows.has_paired_keys
                                             ? element_texts(form.plain_key_json(event.key))
                                             : std::vector<std::string>();
  return parts.size() < 2 ? "-" : cli::escaped(parts.back());
}

std::string why_text(const ResultForm& form, const internal::TraceEvent& event,
                     const CauseRecord& record) {
  const auto value = [&form](NullableBytes bytes) {
    return bytes.is_null() ? "-" : cli::escaped(form.value_json(bytes));
  };
  const bool is_drop = !event.drop_reason.empty();
  return fmt::format(
      "{}\t{}\t{}\t{}\t{}\t{}\t{}\n", form.keys().time_text(event.cause.place.timestamp),
      event.rows.name, row_text(form, event), value(event.before),
      is_drop ? fmt::format("dropped: {}", event.drop_reason) : value(event.after),
      record.origin.empty() ? cause_kind_name(event.cause.kind) : std::string_view(record.origin),
      record.json.empty() ? "-" : cli::escaped(record.json));
}

std::string why_json(const ResultForm& form, const internal::TraceEvent& event,
                     const CauseRecord& record) {
  std::string line = fmt::format(R"({{"timestamp":{},"store":{},"key":{},)",
                                 form.timestamp_json(event.cause.place.timestamp),
                                 json_string(event.rows.name), form.key_json(event.key));
  line += event.drop_reason.empty()
              ? fmt::format(R"("old":{},"new":{})", form.value_json(event.before),
                            form.value_json(event.after))
              : fmt::format(R"("dropped":"{}")", event.drop_reason);
  line += fmt::format(R"(,"cause":"{}")", cause_kind_name(event.cause.kind));
  if (!record.origin.empty()) {
    line += fmt::format(R"(,"origin":{},"record":{})", json_string(record.origin),
                        record.json.empty() ? "null" : record.json);
  }
  return line + "}\n";
}

}  // namespace

Result<std::uint64_t> print_history(KeyHistory& history, const Topology& topology,
                                    cli::Format format, ResultForm::Style style) {
  cli::Output out;
  cli::LineTable table(out, {"TIME", "STORE", "WINDOW", "OLD", "NEW", "CAUSE", "RECORD"});
  std::map<const internal::TracedRows*, ResultForm> forms;
  std::uint64_t count = 0;
  WEIR_TRY(history.drain([&](const internal::TraceEvent& event, const CauseRecord& record) {
    if (!forms.contains(&event.rows)) {
      internal::OutputType type{event.rows.key_layout, event.rows.value_layout};
      if (style == ResultForm::Style::kReadable) {
        type.windows = internal::shown_store_windows(topology, event.rows.name);
      }
      forms.try_emplace(&event.rows, type, style);
    }
    const ResultForm& form = forms.at(&event.rows);
    if (format == cli::Format::kJson) {
      out.write(why_json(form, event, record));
    } else {
      table.add(why_text(form, event, record));
    }
    ++count;
    return !out.broken();
  }));
  return count;
}

}  // namespace weir::main_program
