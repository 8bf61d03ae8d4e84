#include "apps/lib/cli/readable_json.h"

#include "apps/lib/input/ascii.h"
#include "apps/lib/input/json/json_splitter.h"

#include <weir/runtime/iso_8601.h>
#include <weir/runtime/json_text.h>
#include <weir/state/decimal.h>
#include <weir/state/serde_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <iterator>
#include <utility>

namespace weir::cli {
namespace {

// nullopt unless it is a number, and a time in the years 1 to 9999.
std::optional<internal::Iso8601Time> time_of_count(std::string_view number, std::int64_t numerator,
                                                   std::int64_t denominator) {
  __extension__ using Wide = __int128;
  constexpr std::int64_t kNanos = 1'000'000'000;
  const std::size_t point = number.find('.');
  const int places = point == std::string_view::npos
                         ? 0
                         : static_cast<int>(std::min<std::size_t>(number.size() - point - 1, 9));
  const Result<std::int64_t> count = internal::unscaled_decimal(number, places);
  if (!count.ok() || denominator <= 0 || numerator > kNanos) {
    return std::nullopt;
  }
  const Wide nanos = Wide{*count} * internal::power_of_ten(9 - places) * numerator / denominator;
  const Wide fraction = ((nanos % kNanos) + kNanos) % kNanos;
  const Wide seconds = (nanos - fraction) / kNanos;
  if (seconds < -62'135'596'800 || seconds >= 253'402'300'800) {
    return std::nullopt;
  }
  return internal::Iso8601Time{std::chrono::seconds(static_cast<std::int64_t>(seconds)),
                               std::chrono::nanoseconds(static_cast<std::int64_t>(fraction))};
}

std::string shortest_float(std::string_view json) {
  float number = 0;
  const auto [end, error] = std::from_chars(json.data(), json.data() + json.size(), number);
  return error == std::errc() ? fmt::format("{}", number) : std::string(json);
}

}  // namespace

ReadableJson::ReadableJson(std::string_view layout, internal::OutputKeys keys)
    : layout_(layout), keys_(std::move(keys)), form_(form_of(state::take_layout(layout))) {}

ReadableJson::Form ReadableJson::form_of(const state::TypeLayout& type) {
  constexpr std::array<std::string_view, 9> kWithElements{
      "array", "vector", "set", "list", "pair", "tuple", "aggregate", "struct", "map"};
  const std::vector<state::TypeLayout>& arguments = type.arguments;
  if (type.is("json", 1) || type.is("optional", 1) || type.is("serde", 1)) {
    return form_of(arguments[0]);
  }
  if (type.is("timestamp", 2) || type.is("epoch", 2)) {
    return {.kind = Form::Kind::kTime,
            .numerator = whole_number(arguments[0].name).value_or(0),
            .denominator = whole_number(arguments[1].name).value_or(0)};
  }
  if (type.is("ranked", 1)) {
    return {Form::Kind::kElements, {Form(), form_of(arguments[0])}};
  }
  Form form{type.name == "float" ? Form::Kind::kFloat : Form::Kind::kUnchanged};
  if (type.name == "object") {
    form.kind = Form::Kind::kObject;
    for (const std::size_t index : state::declared_order(type)) {
      const state::TypeLayout& member = arguments[index];
      form.parts.push_back(member.arguments.empty() ? Form() : form_of(member.arguments[0]));
      form.parts.back().name = member.member_name();
    }
  } else if (!arguments.empty() && std::ranges::count(kWithElements, type.name) > 0) {
    form.kind = Form::Kind::kElements;
    std::ranges::transform(arguments, std::back_inserter(form.parts), form_of);
  }
  return type.is("map", 2) ? Form{Form::Kind::kMap, {form}} : form;
}

std::string ReadableJson::of(ByteView bytes) const {
  return rewrite(form_, state::value_json(layout_, bytes));
}

std::string ReadableJson::rewrite(const Form& form, std::string_view json) const {
  using Kind = Form::Kind;
  if (json.starts_with('{') && (form.kind == Kind::kObject || form.kind == Kind::kMap)) {
    return rewrite_object(form, json);
  }
  if (json.starts_with('[') && (form.kind == Kind::kElements || form.kind == Kind::kMap)) {
    return rewrite_array(form, json);
  }
  if (form.kind == Kind::kTime) {
    return rewrite_time(form, json);
  }
  return form.kind == Kind::kFloat ? shortest_float(json) : std::string(json);
}

std::string ReadableJson::rewrite_object(const Form& form, std::string_view json) const {
  exporting::TextArena arena;
  std::vector<ExportMember> members;
  if (!exporting::JsonSplitter(arena).split(json, members).ok()) {
    return std::string(json);
  }
  std::string text;
  const auto append = [&](const ExportMember& member, const Form& part) {
    text += fmt::format("{}{}:{}", text.empty() ? "" : ",", json_string(member.name),
                        rewrite(part, member.value.json));
  };
  const bool is_map = form.kind == Form::Kind::kMap;
  for (std::size_t i = 0; !is_map && i < form.parts.size(); ++i) {
    if (const auto found = std::ranges::find(members, form.parts[i].name, &ExportMember::name);
        found != members.end()) {
      append(*found, form.parts[i]);
      members.erase(found);
    }
  }
  const Form unknown;
  for (const ExportMember& member : members) {
    append(member, is_map ? form.parts[0].parts[1] : unknown);
  }
  return fmt::format("{{{}}}", text);
}

std::string ReadableJson::rewrite_array(const Form& form, std::string_view json) const {
  exporting::TextArena arena;
  const Result<std::vector<ExportMember>> elements = exporting::JsonSplitter(arena).elements(json);
  if (!elements.ok()) {
    return std::string(json);
  }
  std::string text = "[";
  for (std::size_t i = 0; i < elements->size(); ++i) {
    text.append(i == 0 ? "" : ",")
        .append(rewrite(form.parts[i % form.parts.size()], (*elements)[i].value.json));
  }
  return text + "]";
}

std::string ReadableJson::rewrite_time(const Form& form, std::string_view json) const {
  const std::optional<internal::Iso8601Time> time =
      json.starts_with('"') ? internal::parse_iso_8601(json.substr(1, json.size() - 2))
                            : time_of_count(json, form.numerator, form.denominator);
  if (!time) {
    return std::string(json);
  }
  if (form.numerator % 86'400 == 0) {  // a date, which no zone may move
    const std::chrono::year_month_day date{
        std::chrono::floor<std::chrono::days>(std::chrono::sys_seconds(time->seconds))};
    return fmt::format(R"("{:04}-{:02}-{:02}")", static_cast<int>(date.year()),
                       static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()));
  }
  std::string fraction = fmt::format(".{:09}", time->fraction.count());
  fraction.erase(fraction.find_last_not_of(".0") + 1);
  std::string text = keys_.time_text(1000 * time->seconds.count());
  return json_string(text.insert(text.find_last_of("Z+-"), fraction));
}

}  // namespace weir::cli
