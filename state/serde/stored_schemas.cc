#include <weir/state/stored_schemas.h>

#include <fmt/format.h>

namespace weir::internal {
namespace {

constexpr std::size_t kStoredSchemasMax = 10'000;
constexpr std::size_t kStoredSchemaBytesMax = std::size_t{64} << 20U;
// Below the default max.message.bytes.
constexpr std::size_t kStoredSchemaRecordBytesMax = 900'000;

}  // namespace

StoredSchemas& StoredSchemas::instance() {
  // Never destroyed, because an application with static storage duration may still use it.
  static auto* const schemas = new StoredSchemas();
  return *schemas;
}

StoredSchemas::Known* StoredSchemas::find_or_add(std::string_view id, std::string_view text) {
  if (const auto found = known_.find(id); found != known_.end()) {
    return &found->second;
  }
  if (known_.size() >= kStoredSchemasMax || bytes_ + text.size() > kStoredSchemaBytesMax) {
    return nullptr;
  }
  bytes_ += text.size();
  return &known_.emplace(id, Known{std::string(text)}).first->second;
}

void StoredSchemas::add(std::string_view id, std::string_view text) {
  const MutexLock lock(mutex_);
  find_or_add(id, text);
}

Status StoredSchemas::use(std::string_view id, std::string_view text, IfKnown if_known) {
  if (text.size() > kStoredSchemaRecordBytesMax) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("schema {} has more than {} bytes, so its values cannot be stored; "
                             "convert them to a smaller type first",
                             id, kStoredSchemaRecordBytesMax));
  }
  const MutexLock lock(mutex_);
  Known* const known = find_or_add(id, text);
  if (known == nullptr) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("schema {} cannot be stored, because the process already has {} "
                             "schemas with {} bytes; convert the values to one type first",
                             id, known_.size(), bytes_));
  }
  if (if_known == IfKnown::kReplace) {
    bytes_ = bytes_ - known->text.size() + text.size();
    known->text = text;
  }
  if (!std::exchange(known->is_used, true)) {
    used_.emplace_back(id);
    used_count_.store(used_.size(), std::memory_order_release);
  }
  return {};
}

std::optional<std::string> StoredSchemas::find_known(std::string_view id) const {
  const MutexLock lock(mutex_);
  const auto found = known_.find(id);
  return found == known_.end() ? std::nullopt : std::optional(found->second.text);
}

Result<std::string> StoredSchemas::find(std::string_view id) {
  std::optional<std::string> text = find_known(id);
  Status failure;
  if (!text) {
    const MutexLock lock(sources_mutex_);
    text = find_known(id);  // another thread may have loaded it meanwhile
    for (std::size_t i = 0; !text && i < sources_.size(); ++i) {
      if (Status loaded = sources_[i]->load(); !loaded.ok()) {
        failure = std::move(loaded);
      }
      text = find_known(id);
    }
  }
  if (text) {
    return *std::move(text);
  }
  if (!failure.ok()) {
    return std::move(failure).error().with_context(fmt::format("cannot load schema {}", id));
  }
  return Error(Errc::kCorrupt,
               fmt::format("schema {} is not in the topic __weir_plans or "
                           "<application.id>-weir-plans, or that holds more than {} "
                           "schemas; restore the topic from the log that this state belongs to",
                           id, kStoredSchemasMax));
}

std::vector<StoredSchemas::Entry> StoredSchemas::used_after(std::size_t count) const {
  const MutexLock lock(mutex_);
  std::vector<Entry> entries;
  for (std::size_t i = count; i < used_.size(); ++i) {
    entries.push_back({used_[i], known_.at(used_[i]).text});
  }
  return entries;
}

void StoredSchemas::attach(const Source& source) {
  const MutexLock lock(sources_mutex_);
  sources_.push_back(&source);
}

void StoredSchemas::detach(const Source& source) {
  const MutexLock lock(sources_mutex_);
  std::erase(sources_, &source);
}

}  // namespace weir::internal
