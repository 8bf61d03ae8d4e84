#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/internal/topic_setting_values.h>

#include <cstdint>
#include <optional>
#include <string>

// Not a stable API. A topic that Weir would create may exist already, with settings that lose
// records: a consumer's request creates it with the broker's defaults. docs/internals/tasks.md lists
// what each kind of topic needs.

namespace weir::internal {

// "a=1, b=2"
std::string settings_text(const TopicConfig& config);

// Set explicitly, because a broker's defaults could remove records.
inline TopicConfig keeping_all_records() {
  return {{"cleanup.policy", "delete"}, {"retention.bytes", "-1"}, {"retention.ms", "-1"}};
}

// What happens to settings that can lose records. Each correction is logged as a warning.
enum class Adoption : std::uint8_t {
  kRequire,  // all are corrected; otherwise that is an error
  kCorrect,  // the broker's defaults are corrected; otherwise that is a warning
  kWarn,     // the broker's defaults are a warning
};

// The settings in force on a topic and the changes that they need. A setting that the log does not
// report is assumed to be right.
//
// Ownership: it borrows the admin.
class SettingsReview {
 public:
  static Result<SettingsReview> read(Admin& admin, const std::string& topic, Adoption adoption);

  const TopicSettingValues& actual() const { return actual_; }
  bool retains_for(std::int64_t duration_ms) const {
    return !actual_.has_policy("delete") || (actual_.limit("retention.ms") >= duration_ms &&
                                             actual_.limit("retention.bytes") == INT64_MAX);
  }
  // "partition P before offset N" for the first partition that has lost its start.
  Result<std::optional<std::string>> find_deleted() const;

  void require(const std::string& name, const std::string& value);
  // Requires that the topic keeps the records and timestamps that one created with `wanted` would.
  void require_like(const TopicConfig& wanted);
  // Whether a setting that deletes old records is among the changes.
  bool changes_retention() const {
    return required_.contains("retention.ms") || required_.contains("retention.bytes") ||
           (required_.contains("cleanup.policy") && !retains_for(INT64_MAX));
  }
  // Errors: kInvalidConfig, with the required settings, if kRequire is refused; the log's.
  Status apply() const;

 private:
  SettingsReview(Admin& admin, std::string topic, Adoption adoption)
      : admin_(&admin), topic_(std::move(topic)), adoption_(adoption) {}
  bool may_change(const std::string& name) const {
    return adoption_ == Adoption::kRequire || !actual_.is_own(name);
  }

  Admin* admin_;
  std::string topic_;
  Adoption adoption_;
  TopicSettingValues actual_;
  TopicConfig wrong_;
  TopicConfig required_;
};

// Reviews an existing topic that would have been created with the settings `wanted`.
Status adopt_topic(Admin& admin, const std::string& topic, const TopicConfig& wanted,
                   Adoption adoption);
// Creates the topic, or adopts it. An existing one needs no permission to create it.
Status create_or_adopt_topic(Admin& admin, const TopicSpec& spec, Adoption adoption);

}  // namespace weir::internal
