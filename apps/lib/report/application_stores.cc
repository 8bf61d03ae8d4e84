#include "apps/lib/report/application_stores.h"

#include "apps/lib/report/bounded_backend.h"
#include "apps/lib/report/json_values.h"
#include "apps/lib/report/status_page.h"
#include "apps/lib/report/store_rows.h"

#include <weir/operators/app.h>
#include <weir/operators/internal/failed_rows.h>
#include <weir/operators/internal/session_families.h>
#include <weir/operators/status_pages.h>
#include <weir/state/schemas/avro_stored.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::report {
namespace {

constexpr std::size_t kRestoringListedMax = 500;
constexpr std::size_t kStorePageBytesMax = 16U << 20U;
constexpr Duration kStorePageTimeout = std::chrono::seconds(5);

const StoreSnapshot* find_store(const AppSnapshot& snapshot, const std::string& name) {
  const auto found = std::ranges::find(snapshot.stores, name, &StoreSnapshot::name);
  return found == snapshot.stores.end() ? nullptr : &*found;
}

// The sub-topology that writes the store; -1 for a global store.
std::int32_t sub_topology_of_store(const AppSnapshot& graph, const std::string& store) {
  for (const OperatorSnapshot& node : graph.operators) {
    const bool is_lanes = node.kind == "lanes" && node.name == store;
    if (is_lanes || std::ranges::count(node.stores, store) > 0) {
      return node.sub_topology;
    }
  }
  return -1;
}

// The topics whose partitions stand for the tasks of a sub-topology in its group: its sources, or
// the topics that have replaced them after a growth.
std::set<std::string> lead_topics(const ApplicationStatus& status, std::int32_t sub_topology) {
  std::set<std::string> sources;
  std::set<std::string> substitutes;
  const AppSnapshot& graph = status.graph();
  for (const OperatorSnapshot& node : graph.operators) {
    if (node.kind == "source" && node.sub_topology == sub_topology) {
      sources.insert(node.topics.begin(), node.topics.end());
    }
  }
  const auto lanes = std::ranges::find(graph.lanes, sub_topology, &LanesSnapshot::sub_topology);
  for (const std::string& source : sources) {
    substitutes.insert(lanes == graph.lanes.end()
                           ? fmt::format("{}-{}-tasks", status.id, source)
                           : internal::families_topic_of(lanes->group, source));
  }
  const auto has_substitute = [&](const ApplicationInstance& instance) {
    return std::ranges::any_of(instance.partitions, [&](const TopicPartition& partition) {
      return substitutes.contains(partition.topic);
    });
  };
  return std::ranges::any_of(status.instances, has_substitute) ? substitutes : sources;
}

// A store partition belongs to the instance that runs the task with its number.
std::set<std::int32_t> owned_partitions(const ApplicationStatus& status, std::int32_t sub_topology,
                                        const ApplicationInstance& instance) {
  const std::vector<std::int32_t>& counts = status.graph().task_counts;
  const auto part = static_cast<std::size_t>(sub_topology);
  const std::int32_t tasks = part < counts.size() && counts[part] > 0 ? counts[part] : INT32_MAX;
  const std::set<std::string> leads = lead_topics(status, sub_topology);
  std::set<std::int32_t> owned;
  for (const TopicPartition& partition : instance.partitions) {
    if (leads.contains(partition.topic) && partition.partition.value() < tasks) {
      owned.insert(partition.partition.value());
    }
  }
  for (std::size_t i = 0; instance.snapshot && i < instance.snapshot->tasks.size(); ++i) {
    const TaskSnapshot& task = instance.snapshot->tasks[i];
    if (task.sub_topology == sub_topology && !task.inputs.empty()) {
      owned.insert(task.inputs.front().partition.partition.value() % tasks);
    }
  }
  return owned;
}

Json store_owners_json(const ApplicationStatus& status, const std::string& store) {
  const AppSnapshot& graph = status.graph();
  Json owners = Json::array();
  for (const ApplicationInstance& instance : status.instances) {
    const auto owned = owned_partitions(status, sub_topology_of_store(graph, store), instance);
    if (!owned.empty()) {
      owners.push_back({{"instance", instance.id},
                        {"address", null_if_empty(instance.address.empty() ? instance.server
                                                                           : instance.address)},
                        {"local", instance.is_local()},
                        {"partitions", std::vector(owned.begin(), owned.end())}});
    }
  }
  return owners;
}

Json store_summary_json(const ApplicationStatus& status, const StoreSnapshot& store,
                        StoreDetail detail) {
  std::int64_t entries = -1;
  std::int64_t bytes = -1;
  bool is_ready = true;
  Json restoring = Json::array();
  for (const AppSnapshot* snapshot : status.snapshots()) {
    const StoreSnapshot* here = find_store(*snapshot, store.name);
    if (here == nullptr) {
      continue;
    }
    add_known(entries, here->entries);
    add_known(bytes, here->memory_bytes);
    is_ready = is_ready && here->is_ready;
    for (std::size_t i = 0; i < here->restoring.size() && i < kRestoringListedMax; ++i) {
      const RestoreProgress& one = here->restoring[i];
      restoring.push_back({{"partition", one.partition.value()},
                           {"instance", snapshot->instance_id},
                           {"position", wide(one.position)},
                           {"end", wide(one.end)},
                           {"standby", one.is_standby}});
    }
  }
  Json json = {{"name", store.name},
               {"kind", store.kind},
               {"keyType", null_if_empty(store.key_type)},
               {"valueType", null_if_empty(store.value_type)},
               {"changelogTopic", null_if_empty(store.changelog_topic)},
               {"partitions", store.partitions},
               {"ready", status.is_live ? Json(is_ready) : Json()},
               {"retentionMs", wide_if_known(store.retention_ms)},
               {"entries", wide_if_known(entries)},
               {"memoryBytes", wide_if_known(bytes)}};
  if (detail == StoreDetail::kOwners) {
    json["owners"] = store_owners_json(status, store.name);
    json["restoring"] = std::move(restoring);
  }
  return json;
}

Result<HttpAnswer> ask_store_page(const ApplicationInstance& instance, const StoreLookup& lookup) {
  if (instance.app != nullptr) {
    const HttpPages pages = app_pages(*instance.app);
    const std::string path = "/stores/" + lookup.store;
    return pages.at(path)({.path = path, .query = lookup.parameters});
  }
  std::string target = "/stores/" + url_encoded(lookup.store);
  char separator = '?';
  for (const auto& [name, text] : lookup.parameters) {
    target += fmt::format("{}{}={}", std::exchange(separator, '&'), name, url_encoded(text));
  }
  return get_status_page(instance.address, target, kStorePageTimeout, kStorePageBytesMax);
}

Result<HttpAnswer> read_stored_page(const ApplicationSources& sources, const std::string& id,
                                    const StoreLookup& lookup) {
  avro::enable_stored_text();
  BoundedBackend log(*sources.log, kStorePageTimeout, [] { return false; });
  WEIR_TRY_ASSIGN(
      const std::unique_ptr<StoreReader> reader,
      StoreReader::open(log, posix_file_system(), {sources.state_dir, id, lookup.store}));
  if (reader->tail_offsets() > kLookupTailOffsetsMax) {
    return Error(
        Errc::kUnsupported,
        fmt::format("store {} has {} changelog offsets after its last checkpoint here, and "
                    "the console reads at most {}; use `weir state`, or give the console "
                    "the address of a running instance",
                    lookup.store, reader->tail_offsets(), kLookupTailOffsetsMax));
  }
  return reader->page({.path = {}, .query = lookup.parameters});
}

// Those that can answer for the store, the ones that own some of it first.
std::vector<const ApplicationInstance*> serving_instances(const ApplicationStatus& status,
                                                          const StoreLookup& lookup) {
  std::vector<const ApplicationInstance*> found;
  for (const ApplicationInstance& instance : status.instances) {
    const std::optional<AppSnapshot>& snapshot = instance.snapshot;
    if (snapshot && (snapshot->state == "RUNNING" || snapshot->state == "REBALANCING") &&
        find_store(*snapshot, lookup.store) != nullptr &&
        (lookup.instance.empty() || lookup.instance == instance.id)) {
      found.push_back(&instance);
    }
  }
  const std::int32_t part = sub_topology_of_store(status.graph(), lookup.store);
  std::ranges::stable_partition(found, [&](const ApplicationInstance* instance) {
    return !owned_partitions(status, part, *instance).empty();
  });
  return found;
}

struct StoreAnswer {
  HttpAnswer page;
  const ApplicationInstance* instance = nullptr;  // null: from the changelog
};

Result<StoreAnswer> find_store_answer(const ApplicationSources& sources,
                                      const ApplicationStatus& status, const StoreLookup& lookup) {
  const std::vector<const ApplicationInstance*> instances = serving_instances(status, lookup);
  if (instances.empty() && !lookup.instance.empty()) {
    return Error(
        Errc::kNotFound,
        fmt::format("application {} has no live instance {}; its store list names the owners",
                    status.id, lookup.instance));
  }
  for (const ApplicationInstance* instance : instances) {
    WEIR_TRY_ASSIGN(HttpAnswer page, ask_store_page(*instance, lookup));
    const Status answered = store_page_status(page);
    if (answered.ok()) {
      return StoreAnswer{std::move(page), instance};
    }
    if (answered.error().code() != Errc::kFenced || !lookup.instance.empty()) {
      return answered.error();
    }
  }
  // Nobody answers, or the owner of the key cannot be asked.
  WEIR_TRY_ASSIGN(HttpAnswer page, read_stored_page(sources, status.id, lookup));
  WEIR_TRY(store_page_status(page));
  return StoreAnswer{std::move(page), nullptr};
}

Result<bool> has_changelog_records(Admin& admin, const StoreSnapshot& store) {
  for (std::int32_t partition = 0; partition < store.partitions; ++partition) {
    const auto offsets = admin.offsets({store.changelog_topic, PartitionId(partition)});
    if (!offsets.ok() && offsets.error().code() != Errc::kUnknownTopic) {
      return offsets.error();
    }
    if (offsets.ok() && offsets->high_watermark > offsets->log_start) {
      return true;
    }
  }
  return false;
}

// The text of one value in any partition; empty if the store is.
Result<std::string> any_value_of(const ApplicationSources& sources, const ApplicationStatus& status,
                                 const StoreSnapshot& store) {
  WEIR_TRY_ASSIGN(const bool is_written, has_changelog_records(sources.log->admin(), store));
  if (!is_written) {
    return std::string();
  }
  const StoreLookup lookup{.store = store.name, .parameters = {{"limit", "1"}}};
  WEIR_TRY_ASSIGN(Json page, look_up_store(sources, status, lookup));
  if (page.at("rows").empty() && page.at("complete") == false) {
    WEIR_TRY_ASSIGN(const HttpAnswer stored, read_stored_page(sources, status.id, lookup));
    WEIR_TRY(store_page_status(stored));
    WEIR_TRY_ASSIGN(page, store_page_json(stored, "from"));
  }
  if (page.at("rows").empty()) {
    return std::string();
  }
  const Json& value = page.at("rows").front().at("value");
  return value.is_string() ? value.get<std::string>() : value.dump();
}

}  // namespace

Json stores_json(const ApplicationStatus& status, StoreDetail detail) {
  return array_of(status.graph().stores, [&](const StoreSnapshot& store) {
    return store_summary_json(status, store, detail);
  });
}

Json memory_json(const ApplicationStatus& status) {
  Json budgets = Json::array();
  for (const AppSnapshot* snapshot : status.snapshots()) {
    if (snapshot->memory_max_bytes < 0) {
      continue;
    }
    Json used = Json::object();
    for (const auto& [use, bytes] : snapshot->memory_used_bytes) {
      used[use] = wide_if_known(bytes);
    }
    budgets.push_back({{"instance", snapshot->instance_id},
                       {"maxBytes", wide(snapshot->memory_max_bytes)},
                       {"usedBytes", std::move(used)}});
  }
  return budgets;
}

Result<Json> look_up_store(const ApplicationSources& sources, const ApplicationStatus& status,
                           const StoreLookup& lookup) {
  const StoreSnapshot* store = find_store(status.graph(), lookup.store);
  if (store == nullptr) {
    return Error(
        Errc::kNotFound,
        fmt::format("application {} has no store {}; its store list names those that exist",
                    status.id, lookup.store));
  }
  WEIR_TRY_ASSIGN(const StoreAnswer answer, find_store_answer(sources, status, lookup));
  const bool is_reversed =
      lookup.parameters.contains("reverse") && lookup.parameters.at("reverse") == "true";
  const char* const bound = is_reversed ? "to" : "from";
  WEIR_TRY_ASSIGN(const Json page,
                  store_page_json(answer.page, store->kind == "keyValue" ? bound : "cursor"));
  const std::int32_t part = sub_topology_of_store(status.graph(), lookup.store);
  const bool is_complete =
      answer.instance == nullptr || lookup.parameters.contains("key") || part < 0 ||
      std::ssize(owned_partitions(status, part, *answer.instance)) >= store->partitions;
  Json json = application_heading_json(status);
  json["store"] = lookup.store;
  json["kind"] = store->kind;
  json["source"] = answer.instance == nullptr ? "changelog" : "live";
  json["instance"] = answer.instance == nullptr ? Json() : Json(answer.instance->id);
  json["complete"] = is_complete;
  json["rows"] = page.at("rows");
  json["next"] = page.at("next");
  return json;
}

std::vector<FailedRowStore> read_failed_rows(const ApplicationSources& sources,
                                             const ApplicationStatus& status) {
  std::vector<FailedRowStore> found;
  for (const StoreSnapshot& store : status.graph().stores) {
    if (!store.name.ends_with(internal::kFailedRowsSuffix)) {
      continue;
    }
    const Result<std::string> message = any_value_of(sources, status, store);
    if (!message.ok() || !message->empty()) {
      found.push_back(
          {store.name, message.ok() ? *message : outage_cause(message.error()), message.ok()});
    }
  }
  return found;
}

}  // namespace weir::report
