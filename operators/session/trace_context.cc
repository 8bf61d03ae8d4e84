#include <weir/operators/trace.h>
#include <weir/runtime/internal/text.h>
#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <span>
#include <utility>
#include <vector>

// https://www.w3.org/TR/trace-context/

namespace weir {
namespace {

constexpr std::size_t kParentSize = 55;  // 00-<32>-<16>-<2>
constexpr std::size_t kStateMembersMax = 32;
constexpr std::uint8_t kSampled = 1;
constexpr std::uint8_t kRandom = 2;  // level 2: the trace id is random

// Lower-case hex digits only.
bool read_hex(std::string_view text, std::span<std::uint8_t> bytes) {
  const auto digit = [](char c) {
    return c >= '0' && c <= '9' ? c - '0' : c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
  };
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    const int high = digit(text[2 * i]);
    const int low = digit(text[2 * i + 1]);
    if (high < 0 || low < 0) {
      return false;
    }
    bytes[i] = static_cast<std::uint8_t>(high * 16 + low);
  }
  return true;
}

bool is_zero(std::span<const std::uint8_t> bytes) {
  return std::all_of(bytes.begin(), bytes.end(), [](std::uint8_t byte) { return byte == 0; });
}

std::string hex(std::span<const std::uint8_t> bytes) {
  return hex_text({reinterpret_cast<const char*>(bytes.data()), bytes.size()});
}

bool read_parent(std::string_view text, TraceContext& trace) {
  std::array<std::uint8_t, 1> version{};
  std::array<std::uint8_t, 1> flags{};
  if (text.size() < kParentSize || text[2] != '-' || text[35] != '-' || text[52] != '-' ||
      !read_hex(text, version) || !read_hex(text.substr(3), trace.trace_id) ||
      !read_hex(text.substr(36), trace.parent_id) || !read_hex(text.substr(53), flags)) {
    return false;
  }
  // A later version may have more fields behind these; only the sampled flag is known of it.
  const bool is_known = version[0] == 0;
  const bool ends_well = text.size() == kParentSize || (!is_known && text[kParentSize] == '-');
  trace.flags = static_cast<std::uint8_t>(flags[0] & (is_known ? kSampled | kRandom : kSampled));
  return version[0] != 0xff && ends_well && !is_zero(trace.trace_id) && !is_zero(trace.parent_id);
}

bool is_state_key(std::string_view key) {
  const auto is_alphanumeric = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
  };
  return !key.empty() && key.size() <= 256 && is_alphanumeric(key.front()) &&
         std::all_of(key.begin(), key.end(), [&](char c) {
           return is_alphanumeric(c) || std::string_view("_-*/@").find(c) != std::string_view::npos;
         });
}

bool is_state_value(std::string_view value) {
  return !value.empty() && value.size() <= 256 &&
         std::all_of(value.begin(), value.end(),
                     [](char c) { return c >= 0x20 && c <= 0x7e && c != ',' && c != '='; });
}

bool is_state(std::string_view text) {
  std::vector<std::string_view> keys;
  while (!text.empty()) {
    const std::size_t comma = text.find(',');
    const std::string_view member = weir::internal::trimmed(text.substr(0, comma), " \t");
    text = comma == std::string_view::npos ? std::string_view() : text.substr(comma + 1);
    if (member.empty()) {
      continue;  // allowed
    }
    const std::size_t equals = member.find('=');
    const std::string_view key = member.substr(0, equals);
    if (equals == std::string_view::npos || !is_state_key(key) ||
        !is_state_value(member.substr(equals + 1)) || keys.size() == kStateMembersMax ||
        std::find(keys.begin(), keys.end(), key) != keys.end()) {
      return false;
    }
    keys.push_back(key);
  }
  return true;
}

}  // namespace

std::string TraceContext::traceparent() const {
  return fmt::format("00-{}-{}-{:02x}", hex(trace_id), hex(span_id), flags);
}

std::optional<TraceContext> read_trace_context(HeadersView headers) {
  std::optional<NullableBytes> parent;
  for (const HeaderView& header : headers) {
    if (header.name == kTraceParent && std::exchange(parent, header.value).has_value()) {
      return std::nullopt;  // of which one?
    }
  }
  TraceContext trace;
  if (!parent.has_value() || !read_parent(parent->view_or_empty(), trace)) {
    return std::nullopt;
  }
  for (const HeaderView& header : headers) {
    if (header.name == kTraceState) {
      trace.state.append(trace.state.empty() ? "" : ",").append(header.value.view_or_empty());
    }
  }
  if (!is_state(trace.state)) {
    trace.state.clear();
  }
  return trace;
}

}  // namespace weir
