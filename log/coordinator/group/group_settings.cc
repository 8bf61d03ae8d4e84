#include "log/coordinator/group/group_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <deque>
#include <utility>

namespace weir::log {
namespace {

using GroupProperty = Property<GroupSettings>;
using BrokerGroupProperty = Property<ModernGroupConfig>;

// A number that a group can set within the broker's bounds.
struct BoundedGroupSetting {
  std::string_view name;
  std::int64_t GroupSettings::* value;
  std::int64_t ModernGroupConfig::* min;
  std::int64_t ModernGroupConfig::* max;
  std::string_view doc;
  std::int64_t lowest = 1;
  std::int64_t highest = INT32_MAX;

  // "group.share.min.session.timeout.ms" for "share.session.timeout.ms" and "min.".
  std::string broker_name(std::string_view bound) const {
    const std::size_t split = name.find('.') + 1;
    return fmt::format("group.{}{}{}", name.substr(0, split), bound, name.substr(split));
  }
};

constexpr std::array kBoundedGroupSettings{
    BoundedGroupSetting{"consumer.session.timeout.ms", &GroupSettings::consumer_session_timeout_ms,
                        &ModernGroupConfig::consumer_session_timeout_min_ms,
                        &ModernGroupConfig::consumer_session_timeout_max_ms,
                        "How long a member of a consumer group may send no heartbeat."},
    BoundedGroupSetting{"consumer.heartbeat.interval.ms",
                        &GroupSettings::consumer_heartbeat_interval_ms,
                        &ModernGroupConfig::consumer_heartbeat_interval_min_ms,
                        &ModernGroupConfig::consumer_heartbeat_interval_max_ms,
                        "Interval between the heartbeats of a member of a consumer group."},
    BoundedGroupSetting{"consumer.assignment.interval.ms",
                        &GroupSettings::consumer_assignment_interval_ms,
                        &ModernGroupConfig::consumer_assignment_interval_min_ms,
                        &ModernGroupConfig::consumer_assignment_interval_max_ms,
                        "Shortest interval between two assignments of a consumer group.", 0},
    BoundedGroupSetting{"share.session.timeout.ms", &GroupSettings::share_session_timeout_ms,
                        &ModernGroupConfig::share_session_timeout_min_ms,
                        &ModernGroupConfig::share_session_timeout_max_ms,
                        "How long a member of a share group may send no heartbeat."},
    BoundedGroupSetting{"share.heartbeat.interval.ms", &GroupSettings::share_heartbeat_interval_ms,
                        &ModernGroupConfig::share_heartbeat_interval_min_ms,
                        &ModernGroupConfig::share_heartbeat_interval_max_ms,
                        "Interval between the heartbeats of a member of a share group."},
    BoundedGroupSetting{"share.assignment.interval.ms",
                        &GroupSettings::share_assignment_interval_ms,
                        &ModernGroupConfig::share_assignment_interval_min_ms,
                        &ModernGroupConfig::share_assignment_interval_max_ms,
                        "Shortest interval between two assignments of a share group.", 0},
    BoundedGroupSetting{"share.record.lock.duration.ms",
                        &GroupSettings::share_record_lock_duration_ms,
                        &ModernGroupConfig::share_record_lock_duration_min_ms,
                        &ModernGroupConfig::share_record_lock_duration_max_ms,
                        "How long a share consumer holds a record before it is delivered again."},
    BoundedGroupSetting{"share.delivery.count.limit", &GroupSettings::share_delivery_count_limit,
                        &ModernGroupConfig::share_delivery_count_limit_min,
                        &ModernGroupConfig::share_delivery_count_limit_max,
                        "Deliveries of a record before it is archived.", 2, 25},
    BoundedGroupSetting{
        "share.partition.max.record.locks", &GroupSettings::share_partition_max_record_locks,
        &ModernGroupConfig::share_partition_record_locks_min,
        &ModernGroupConfig::share_partition_record_locks_max,
        "Records of one partition that a share group can have in flight.", 1, 10'000},
};

constexpr std::string_view kShareResetSetting = "share.auto.offset.reset";

// Numbers have the range of their type here; the broker's bounds are checked separately.
std::span<const GroupProperty> group_properties() {
  // Never destroyed, because the threads of a static log outlive it.
  static const auto& table = *new std::vector<GroupProperty>([] {
    std::vector<GroupProperty> all{
        {.name = kShareResetSetting,
         .member = &GroupSettings::share_auto_offset_reset,
         .one_of = {},
         .doc = "Where a share group starts: latest, earliest or by_duration:PnDTnHnMnS."},
        {.name = "share.isolation.level",
         .member = &GroupSettings::share_isolation_level,
         .one_of = "read_committed,read_uncommitted",
         .doc = "Whether a share group receives the records of open and aborted transactions."},
        {.name = "share.renew.acknowledge.enable",
         .member = &GroupSettings::share_renew_acknowledge_enable,
         .one_of = {},
         .doc = "Whether a share consumer can renew the lock of a record."}};
    for (const BoundedGroupSetting& setting : kBoundedGroupSettings) {
      all.push_back({setting.name, setting.value, 0, INT32_MAX, {}, setting.doc});
    }
    std::ranges::sort(all, {}, &GroupProperty::name);
    return all;
  }());
  return table;
}

class BrokerGroupProperties {
 public:
  BrokerGroupProperties() {
    for (const BoundedGroupSetting& setting : kBoundedGroupSettings) {
      add(setting, "", setting.value, std::string(setting.doc));
      add(setting, "min.", setting.min, fmt::format("Lowest {} of a group.", setting.name));
      add(setting, "max.", setting.max, fmt::format("Highest {} of a group.", setting.name));
    }
  }
  std::span<const BrokerGroupProperty> all() const { return all_; }

 private:
  void add(const BoundedGroupSetting& setting, std::string_view bound,
           std::int64_t ModernGroupConfig::* member, std::string doc) {
    const std::string& name = texts_.emplace_back(setting.broker_name(bound));
    all_.push_back(
        {name, member, setting.lowest, setting.highest, {}, texts_.emplace_back(std::move(doc))});
  }

  std::deque<std::string> texts_;  // all_ points into them
  std::vector<BrokerGroupProperty> all_{
      {"group.consumer.max.size", &ModernGroupConfig::consumer_members_max, 1, INT32_MAX, "",
       "Maximum number of members of a consumer group."},
      {"group.consumer.migration.policy", &ModernGroupConfig::migration_policy, 0, 0,
       "bidirectional,upgrade,downgrade,disabled",
       "How a group with members may change between the classic and the consumer protocol."},
      {"group.consumer.regex.refresh.interval.ms", &ModernGroupConfig::regex_refresh_interval_ms, 1,
       INT32_MAX, "", "Interval at which regular expressions are matched again."},
      {"group.share.max.size", &ModernGroupConfig::share_members_max, 1, 1'000, "",
       "Maximum number of members of a share group."},
      {"group.share.max.share.sessions", &ModernGroupConfig::share_sessions_max, 1, INT32_MAX, "",
       "Maximum number of share sessions on one broker."}};
};

// `prefix` is "group." for the broker's defaults.
std::vector<std::string> range_problems(const ModernGroupConfig& broker,
                                        const GroupSettings& values, std::string_view prefix) {
  std::vector<std::string> problems;
  for (const BoundedGroupSetting& setting : kBoundedGroupSettings) {
    const std::int64_t value = values.*setting.value;
    if (value < broker.*setting.min) {
      problems.push_back(fmt::format("{}{}={} is below the broker's {}={}", prefix, setting.name,
                                     value, setting.broker_name("min."), broker.*setting.min));
    } else if (value > broker.*setting.max) {
      problems.push_back(fmt::format("{}{}={} is above the broker's {}={}", prefix, setting.name,
                                     value, setting.broker_name("max."), broker.*setting.max));
    }
  }
  const auto check_order = [&](std::string_view type, std::int64_t interval, std::int64_t timeout) {
    if (interval >= timeout) {
      problems.push_back(fmt::format(
          "{0}{1}.heartbeat.interval.ms={2} must be below {0}{1}.session.timeout.ms={3}", prefix,
          type, interval, timeout));
    }
  };
  check_order("consumer", values.consumer_heartbeat_interval_ms,
              values.consumer_session_timeout_ms);
  check_order("share", values.share_heartbeat_interval_ms, values.share_session_timeout_ms);
  return problems;
}

// Removes "<number><unit>" from the front of `text`, if it is there, and returns it in thousandths.
std::optional<std::int64_t> take_duration_part(std::string_view& text, char unit) {
  constexpr std::size_t kDigitsMax = 10;
  constexpr std::string_view kDigits = "0123456789";
  const std::size_t point = text.find_first_not_of(kDigits);
  if (point == 0 || point > kDigitsMax) {
    return std::nullopt;
  }
  const bool has_fraction = unit == 'S' && text[point] == '.';
  const std::size_t end = has_fraction ? text.find_first_not_of(kDigits, point + 1) : point;
  if (end == std::string_view::npos || (text[end] != unit && text[end] != unit - 'A' + 'a')) {
    return std::nullopt;
  }
  std::int64_t thousandths = 0;
  for (std::size_t i = 0; i < point + 4; ++i) {
    if (i != point) {
      thousandths = thousandths * 10 + (i < end ? text[i] - '0' : 0);
    }
  }
  text.remove_prefix(end + 1);
  return thousandths;
}

// ISO 8601 with days as the largest unit, as java.time.Duration reads it, but without signs.
std::optional<std::int64_t> parse_iso_duration_ms(std::string_view text) {
  const auto take = [&text](std::string_view letters) {
    const bool is_there = !text.empty() && letters.find(text.front()) != std::string_view::npos;
    text.remove_prefix(is_there ? 1 : 0);
    return is_there;
  };
  std::int64_t total_ms = 0;
  const auto add = [&](char unit, std::int64_t seconds) {
    total_ms += take_duration_part(text, unit).value_or(0) * seconds;
  };
  if (!take("Pp") || text.empty()) {
    return std::nullopt;
  }
  add('D', 86'400);
  if (take("Tt")) {
    if (text.empty()) {
      return std::nullopt;
    }
    add('H', 3'600);
    add('M', 60);
    add('S', 1);
  }
  return text.empty() ? std::optional(total_ms) : std::nullopt;
}

}  // namespace

std::optional<std::int64_t> GroupSettings::share_reset_duration_ms() const {
  constexpr std::string_view kPrefix = "by_duration:";
  const std::string_view text = share_auto_offset_reset;
  return text.starts_with(kPrefix) ? parse_iso_duration_ms(text.substr(kPrefix.size()))
                                   : std::nullopt;
}

std::span<const Property<ModernGroupConfig>> modern_group_properties() {
  static const auto& properties = *new BrokerGroupProperties();  // as in group_properties()
  return properties.all();
}

Status ModernGroupConfig::check() const {
  std::string text;
  for (const std::string& problem : range_problems(*this, *this, "group.")) {
    text += (text.empty() ? "" : "; ") + problem;
  }
  return text.empty() ? Status() : Error(Errc::kInvalidConfig, text);
}

Status ModernGroupConfig::validate(const std::string& group,
                                   const GroupOverrides& overrides) const {
  const std::string part = fmt::format("group {:.100}", group);
  const GroupSettings& defaults = *this;
  WEIR_TRY_ASSIGN(const GroupSettings values,
                  parse_settings<GroupSettings>(part, group_properties(), overrides, defaults));
  std::vector<std::string> problems = range_problems(*this, values, "");
  if (values.share_auto_offset_reset != "latest" && !values.share_resets_to_earliest() &&
      !values.share_reset_duration_ms()) {
    problems.push_back(
        fmt::format("{}={:.100} must be latest, earliest, or by_duration: followed by an ISO 8601 "
                    "duration such as PT1H",
                    kShareResetSetting, values.share_auto_offset_reset));
  }
  return problems.empty() ? Status() : weir::internal::settings_error(part, problems);
}

GroupSettings ModernGroupConfig::settings_of(const GroupOverrides& overrides) const {
  const GroupSettings& defaults = *this;
  GroupSettings values = defaults;
  for (const auto& [name, text] : overrides) {
    const auto property = std::ranges::find(group_properties(), name, &GroupProperty::name);
    if (GroupSettings changed = values;
        property != group_properties().end() && read_property(*property, text, changed).ok()) {
      values = std::move(changed);
    }
  }
  for (const BoundedGroupSetting& setting : kBoundedGroupSettings) {
    if (std::int64_t& value = values.*setting.value; value != defaults.*setting.value) {
      value = std::max(this->*setting.min, std::min(value, this->*setting.max));
    }
  }
  return values;
}

std::vector<GroupSettingDescription> ModernGroupConfig::describe(
    const GroupOverrides& overrides) const {
  using Type = GroupSettingDescription::Type;
  const GroupSettings values = settings_of(overrides);
  std::vector<GroupSettingDescription> all;
  for (const GroupProperty& property : group_properties()) {
    const std::string name(property.name);
    const bool is_number = std::holds_alternative<std::int64_t GroupSettings::*>(property.member);
    const bool is_flag = std::holds_alternative<bool GroupSettings::*>(property.member);
    all.push_back({.name = name,
                   .value = property_text(property, values),
                   .is_overridden = overrides.contains(name),
                   .broker_name = is_number ? "group." + name : "",
                   .default_value = property_text<GroupSettings>(property, *this),
                   .type = is_number ? Type::kInt : (is_flag ? Type::kBoolean : Type::kString),
                   .doc = std::string(property.doc)});
  }
  return all;
}

}  // namespace weir::log
