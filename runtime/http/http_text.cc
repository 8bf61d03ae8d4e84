#include "runtime/http/http_text.h"

#include "runtime/base/ascii.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <arpa/inet.h>
#include <charconv>
#include <cstdint>
#include <iterator>
#include <locale>
#include <strings.h>

namespace weir {
namespace internal {
namespace {

enum class Part : std::uint8_t { kPath, kQuery };

// In a query '+' is a blank, and any byte may be meant, as in a record's key.
std::optional<std::string> decoded(std::string_view text, Part part) {
  std::string bytes;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      bytes += part == Part::kQuery && text[i] == '+' ? ' ' : text[i];
      continue;
    }
    unsigned value = 0;
    const std::string_view digits = text.substr(i + 1, 2);
    const auto [end, failed] =
        std::from_chars(digits.data(), digits.data() + digits.size(), value, 16);
    if (failed != std::errc() || digits.size() != 2 || end != digits.data() + 2 ||
        (value == 0 && part == Part::kPath)) {
      return std::nullopt;
    }
    bytes += static_cast<char>(value);
    i += 2;
  }
  return bytes;
}

// Takes what stands before `mark`, and the mark, from `text`; all of it when there is none.
std::string_view take_until(std::string_view& text, char mark) {
  const std::size_t at = text.find(mark);
  const std::string_view taken = text.substr(0, at);
  text = at == std::string_view::npos ? std::string_view() : text.substr(at + 1);
  return taken;
}

std::string_view without_authority(std::string_view target) {
  constexpr std::string_view kScheme = "http://";
  if (equals_ignoring_case(target.substr(0, kScheme.size()), kScheme)) {
    const std::size_t path = target.find('/', kScheme.size());
    target = path == std::string_view::npos ? "/" : target.substr(path);
  }
  return target;
}

}  // namespace

std::optional<std::map<std::string, std::string>> match_pattern(std::string_view pattern,
                                                                std::string_view target) {
  target = without_authority(target);
  std::string_view path = take_until(target, '?');
  std::map<std::string, std::string> parameters;
  while (!pattern.empty()) {
    const std::string_view wanted = take_until(pattern, '/');
    std::optional<std::string> segment = decoded(take_until(path, '/'), Part::kPath);
    if (wanted.starts_with('{') && segment.has_value() && !segment->empty()) {
      parameters.emplace(wanted.substr(1, wanted.size() - 2), *std::move(segment));
    } else if (segment != wanted) {
      return std::nullopt;
    }
  }
  return path.empty() ? std::optional(std::move(parameters)) : std::nullopt;
}

std::optional<HttpRequest> parse_target(std::string_view target) {
  target = without_authority(target);
  if (!target.starts_with('/')) {
    return std::nullopt;
  }
  HttpRequest request;
  std::optional<std::string> path = decoded(take_until(target, '?'), Part::kPath);
  if (!path.has_value()) {
    return std::nullopt;
  }
  request.path = *std::move(path);
  while (!target.empty()) {
    std::string_view value = take_until(target, '&');
    const std::optional<std::string> name = decoded(take_until(value, '='), Part::kQuery);
    std::optional<std::string> text = decoded(value, Part::kQuery);
    if (!name.has_value() || !text.has_value()) {
      return std::nullopt;
    }
    request.query[*name] = *std::move(text);
  }
  return request;
}

bool is_loopback_host(std::string_view host) {
  if (host.starts_with('[')) {
    return host.substr(0, host.find(']') + 1) == "[::1]";
  }
  const std::string_view name = host.substr(0, host.find(':'));
  // 127.0.0.0/8, but no name such as 127.0.0.1.example.org.
  const bool is_number = name.find_first_not_of("0123456789.") == std::string_view::npos;
  return equals_ignoring_case(name, "localhost") || (name.starts_with("127.") && is_number);
}

bool is_numeric_host(std::string_view host) {
  const bool is_v6 = host.starts_with('[');
  const std::string text(is_v6 ? host.substr(1, host.find(']') - 1)
                               : host.substr(0, host.find(':')));
  in6_addr address{};
  return ::inet_pton(is_v6 ? AF_INET6 : AF_INET, text.c_str(), &address) == 1;
}

bool has_host_name(std::string_view host, std::string_view name) {
  const std::string_view given = host.substr(0, host.find(':'));
  return !name.empty() && given.size() == name.size() &&
         ::strncasecmp(given.data(), name.data(), name.size()) == 0;
}

std::string http_date(Timestamp time) {
  return fmt::format(std::locale::classic(), "{:%a, %d %b %Y %H:%M:%S} GMT",
                     fmt::gmtime(time / 1000));
}

}  // namespace internal

std::string url_encoded(std::string_view text) {
  std::string encoded;
  for (const char c : text) {
    const bool is_plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
                          (c >= '0' && c <= '9') ||
                          std::string_view("-._~").find(c) != std::string_view::npos;
    if (is_plain) {
      encoded += c;
    } else {
      encoded += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
  }
  return encoded;
}

Result<HttpEndpointOptions> HttpEndpointOptions::parse(std::string_view listen) {
  HttpEndpointOptions options;
  const std::size_t colon = listen.rfind(':');
  const std::string_view port = colon == std::string_view::npos ? listen : listen.substr(colon + 1);
  if (colon != std::string_view::npos) {
    std::string_view host = listen.substr(0, colon);
    if (host.starts_with('[') && host.ends_with(']')) {
      host = host.substr(1, host.size() - 2);
    } else if (host.find(':') != std::string_view::npos) {
      host = {};  // an IPv6 address without its brackets
    }
    options.host =
        internal::equals_ignoring_case(host, "localhost") ? "127.0.0.1" : std::string(host);
  }
  const auto [end, failed] = std::from_chars(port.data(), port.data() + port.size(), options.port);
  if (failed != std::errc() || end != port.data() + port.size() || options.host.empty()) {
    return Error(
        Errc::kInvalidArgument,
        fmt::format("\"{}\" is not an address; use [HOST:]PORT, such as 8080, 0.0.0.0:8080 "
                    "or [::1]:8080",
                    listen));
  }
  return options;
}

}  // namespace weir
