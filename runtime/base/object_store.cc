#include <weir/runtime/object_store.h>

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

namespace weir {

Result<std::size_t> ObjectStore::read_into(const std::string& key, std::uint64_t position,
                                           std::span<const std::span<char>> buffers) {
  std::size_t length = 0;
  for (const std::span<char> buffer : buffers) {
    length += buffer.size();
  }
  WEIR_TRY_ASSIGN(const std::string bytes, get_range(key, position, length));
  std::size_t copied = 0;
  for (const std::span<char> buffer : buffers) {
    copied += bytes.copy(buffer.data(), buffer.size(), copied);
  }
  return copied;
}

Result<std::vector<std::string>> ObjectStore::list_folders(const std::string& prefix) {
  WEIR_TRY_ASSIGN(const std::vector<ObjectInfo> objects, list_objects(*this, prefix));
  std::vector<std::string> names;
  for (const ObjectInfo& object : objects) {
    if (const std::size_t slash = object.key.find('/', prefix.size()); slash != std::string::npos) {
      names.push_back(object.key.substr(prefix.size(), slash - prefix.size()));
    }
  }
  names.erase(std::unique(names.begin(), names.end()), names.end());
  std::ranges::sort(names);
  return names;
}

Result<std::vector<ObjectInfo>> list_objects(ObjectStore& store, const std::string& prefix) {
  std::vector<ObjectInfo> objects;
  std::string token;
  do {
    WEIR_TRY_ASSIGN(ObjectPage page, store.list(prefix, token));
    std::ranges::move(page.objects, std::back_inserter(objects));
    token = std::move(page.next);
  } while (!token.empty());
  std::ranges::sort(objects, {}, &ObjectInfo::key);
  return objects;
}

Status check_object_key(std::string_view key) {
  constexpr std::size_t kKeyBytesMax = 1024;
  constexpr std::size_t kNameBytesMax = 255;
  const auto is_control = [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7f; };
  bool valid = key.size() <= kKeyBytesMax && std::ranges::none_of(key, is_control);
  for (std::size_t at = 0; valid && at <= key.size();) {
    const std::size_t end = std::min(key.find('/', at), key.size());
    valid = end > at && end - at <= kNameBytesMax && key[at] != '.';
    at = end + 1;
  }
  if (valid) {
    return {};
  }
  return Error(Errc::kInvalidArgument,
               fmt::format("\"{}\" is not a valid object key; use names of 1 to 255 bytes that do "
                           "not start with a dot, separated by /",
                           key.substr(0, kKeyBytesMax)));
}

}  // namespace weir
