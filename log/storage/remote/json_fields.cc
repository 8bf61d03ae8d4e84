#include "log/storage/remote/json_fields.h"

#include "log/storage/remote/bucket.h"

#include <fmt/format.h>

#include <charconv>

namespace weir::log {

Result<nlohmann::json> parse_bucket_json(std::string_view text) {
  nlohmann::json document = nlohmann::json::parse(text, nullptr, false);
  if (!document.is_object()) {
    return Error(Errc::kCorrupt, "it is not a JSON object");
  }
  BucketJsonFields fields;
  const std::int64_t version = fields.integer(document, "version", 1);
  WEIR_TRY(fields.status());
  if (version > kBucketFormatVersion) {
    return Error(Errc::kUnsupported,
                 fmt::format("it has format version {}, and this program reads up to {}; use a "
                             "newer release of Weir",
                             version, kBucketFormatVersion));
  }
  return {std::move(document)};
}

std::int64_t BucketJsonFields::integer(const nlohmann::json& object, const char* name,
                                       std::int64_t low, std::int64_t high) {
  const auto found = object.find(name);
  if (found != object.end() && found->is_number_integer()) {
    const auto value = found->get<std::int64_t>();
    if (value >= low && value <= high && (value >= 0 || !found->is_number_unsigned())) {
      return value;
    }
  }
  reject(name);
  return low;
}

std::string BucketJsonFields::text(const nlohmann::json& object, const char* name) {
  const nlohmann::json* found = find(object, name, nlohmann::json::value_t::string);
  return found != nullptr ? found->get<std::string>() : std::string();
}

std::uint64_t BucketJsonFields::hex(const nlohmann::json& object, const char* name,
                                    std::size_t digits) {
  const std::string written = text(object, name);
  const char* const end = written.data() + written.size();
  std::uint64_t value = 0;
  if (written.size() != digits || std::from_chars(written.data(), end, value, 16).ptr != end) {
    reject(name);
  }
  return value;
}

const nlohmann::json* BucketJsonFields::find(const nlohmann::json& object, const char* name,
                                             nlohmann::json::value_t type) {
  const auto found = object.find(name);
  if (found == object.end() || found->type() != type) {
    reject(name);
    return nullptr;
  }
  return &*found;
}

void BucketJsonFields::reject(const char* name) {
  if (invalid_ == nullptr) {
    invalid_ = name;
  }
}

Status BucketJsonFields::status() const {
  if (invalid_ == nullptr) {
    return {};
  }
  return Error(Errc::kCorrupt, fmt::format("the field \"{}\" is missing or invalid", invalid_));
}

}  // namespace weir::log
