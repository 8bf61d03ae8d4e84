#include <weir/runtime/internal/text.h>
#include <weir/runtime/types.h>

#include <fmt/format.h>

namespace weir {

namespace {

constexpr std::size_t kUuidTextSize = 22;

}  // namespace

std::string Uuid::to_string() const {
  return internal::to_base64({reinterpret_cast<const char*>(bytes.data()), bytes.size()},
                             internal::Base64Form::kUrlSafe);
}

Result<Uuid> Uuid::parse(std::string_view text) {
  if (text.size() != kUuidTextSize) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("id \"{}\" has {} characters; an id is 22 characters of URL-safe "
                             "Base64, as Kafka prints it",
                             text.substr(0, 64), text.size()));
  }
  const std::optional<std::string> raw =
      internal::from_base64(text, internal::Base64Form::kUrlSafe);
  if (!raw) {
    return Error(
        Errc::kInvalidArgument,
        fmt::format("id \"{}\" is not URL-safe Base64; only A-Z a-z 0-9 - _ are legal", text));
  }
  Uuid id;
  raw->copy(reinterpret_cast<char*>(id.bytes.data()), id.bytes.size());
  return id;
}

std::string TopicPartition::to_string() const {
  return fmt::format("{}-{}", topic, partition.value());
}

}  // namespace weir
