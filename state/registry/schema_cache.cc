#include "state/registry/schema_cache.h"

namespace weir::registry_client {
namespace {

constexpr std::size_t kCacheEntryOverhead = 384;

std::size_t cached_bytes(const Result<SchemaHandle>& result) {
  if (!result.ok()) {
    return result.error().message().size();
  }
  const RegisteredSchema& schema = **result;
  std::size_t bytes = schema.subject.size() + schema.definition.text.size();
  for (const SchemaReference& reference : schema.definition.references) {
    bytes += sizeof(reference) + reference.name.size() + reference.subject.size();
  }
  return bytes;
}

}  // namespace

Result<SchemaHandle> SchemaCache::get(const std::string& key, Lifetimes lifetimes,
                                      const Fetch& fetch) {
  std::shared_ptr<Flight> flight;
  {
    const MutexLock lock(mutex_);
    if (std::optional<Result<SchemaHandle>> cached = find(key)) {
      return *std::move(cached);
    }
    if (const auto running = flights_.find(key); running != flights_.end()) {
      flight = running->second;
      while (!flight->result) {
        fetched_.wait(mutex_);  // a fetch has a timeout
      }
      return *flight->result;
    }
    flight = flights_[key] = std::make_shared<Flight>();
  }
  Result<SchemaHandle> result = fetch();
  const MutexLock lock(mutex_);
  flight->result.emplace(result);
  if (!flight->is_outdated) {
    flights_.erase(key);
    insert(key, result, lifetimes);
  }
  fetched_.notify_all();
  return result;
}

void SchemaCache::forget_changeable() {
  const MutexLock lock(mutex_);
  for (auto entry = entries_.begin(); entry != entries_.end();) {
    entry = entry->is_changeable ? erase(entry) : std::next(entry);
  }
  for (const auto& [key, flight] : flights_) {
    flight->is_outdated = true;
  }
  flights_.clear();
}

std::optional<Result<SchemaHandle>> SchemaCache::find(const std::string& key) {
  const auto found = index_.find(key);
  if (found == index_.end()) {
    return std::nullopt;
  }
  const Entries::iterator entry = found->second;
  if (clock_.monotonic() >= entry->expiry) {
    erase(entry);
    return std::nullopt;
  }
  entries_.splice(entries_.begin(), entries_, entry);
  return entry->result;
}

void SchemaCache::insert(const std::string& key, const Result<SchemaHandle>& result,
                         Lifetimes lifetimes) {
  if (!result.ok() && result.error().code() != Errc::kNotFound) {
    return;
  }
  const Duration lifetime = result.ok() ? lifetimes.found : lifetimes.missing;
  entries_.push_front({.key = key,
                       .result = result,
                       .expiry = lifetime == kForever ? kForever : clock_.monotonic() + lifetime,
                       .bytes = kCacheEntryOverhead + key.size() + cached_bytes(result),
                       .is_changeable = lifetime != kForever});
  index_.emplace(entries_.front().key, entries_.begin());
  bytes_ += entries_.front().bytes;
  while (bytes_ > bytes_max_) {
    erase(std::prev(entries_.end()));
  }
}

SchemaCache::Entries::iterator SchemaCache::erase(Entries::iterator entry) {
  bytes_ -= entry->bytes;
  index_.erase(entry->key);
  return entries_.erase(entry);
}

}  // namespace weir::registry_client
