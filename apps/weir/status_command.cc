#include "apps/weir/status_command.h"

#include "apps/lib/cli/bell.h"
#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/console/directory_views.h"
#include "apps/lib/console/overview_routes.h"
#include "apps/lib/input/text/escape.h"
#include "apps/lib/report/application_status.h"
#include "apps/lib/report/cluster_findings.h"
#include "apps/lib/report/json_values.h"

#include <weir/runtime/http_endpoint.h>

#include <fmt/chrono.h>

#include <algorithm>
#include <array>

namespace weir::cli {
namespace {

struct StatusOptions {
  std::string fail_on = "warning";
  std::vector<std::string> app_addresses;
};

// These need readings over a minute or more.
constexpr std::array<std::string_view, 3> kKindsOverTime = {"groupNotCommitting", "hotPartition",
                                                            "rebalanceStorm"};
// Longer than the default of auto.commit.interval.ms.
constexpr Duration kSecondReadingDelay = std::chrono::seconds(6);

// The view refers to the handle.
struct StatusSubject {
  std::unique_ptr<LogHandle> cluster;
  std::shared_ptr<const console::LogView> view;
};

// A directory is read through its holder, because only that knows the state of the bucket.
Status open_status_subject(const CommonOptions& common, StatusSubject& subject) {
  ConsoleScope scope{.state_directory = common.state_dir};
  if (common.is_cluster() || !common.command_config.empty()) {
    WEIR_TRY_ASSIGN(subject.cluster, LogHandle::open(common, Access::kRead));
  }
  if (subject.cluster == nullptr || subject.cluster->embedded() != nullptr) {
    WEIR_TRY_ASSIGN(subject.view,
                    console::DirectoryViews(common.data, scope, {}).view(console::ViewUse::kRead));
    return {};
  }
  LogHandle& cluster = *subject.cluster;
  scope.cluster = {cluster.cluster_id(), cluster.bootstrap_servers(), cluster.kafka_options()};
  scope.state_directory = cluster.state_directory();
  WEIR_TRY_ASSIGN(console::LogView view, console::make_view(cluster.backend(), scope));
  subject.view = std::make_shared<console::LogView>(std::move(view));
  return {};
}

report::Diagnosis read_status(const console::LogView& view, const StatusOptions& options) {
  report::Diagnosis found = console::diagnose_view(view, options.app_addresses);
  // One reading cannot tell these from a consumer that commits without being a member, or from one
  // that keeps up with old timestamps. Files that no process serves have no running consumers.
  if (view.embedded == nullptr && std::ranges::any_of(found.findings, [](const auto& one) {
        return one.kind == "groupStopped" || one.kind == "groupLagging";
      })) {
    Bell().wait(kSecondReadingDelay);
    found = console::diagnose_view(view, options.app_addresses);
  }
  std::erase_if(found.findings, [](const report::Finding& one) {
    return std::ranges::count(kKindsOverTime, one.kind) > 0;
  });
  return found;
}

std::string finding_heading(const report::Finding& finding, Timestamp now) {
  std::string heading = fmt::format("{}: {} ({})", report::severity_name(finding.severity),
                                    report::object_of(finding), finding.kind);
  if (finding.since) {
    heading +=
        fmt::format(", since {:%FT%T}Z ({})", fmt::gmtime(std::time_t{*finding.since / 1000}),
                    report::duration_words(std::max<Timestamp>(0, now - *finding.since)));
  }
  return heading;
}

void print_status(const report::Diagnosis& found, Output& out) {
  for (const report::Finding& finding : report::rank_findings(found.findings)) {
    out.line(escaped(finding_heading(finding, found.sampled_at)));
    out.line("  " + escaped(finding.text));
    for (const report::Symptom& symptom : finding.symptoms) {
      out.line("  Effect: " + escaped(symptom.text));
    }
    if (!finding.advice.empty()) {
      out.line("  Next: " + escaped(finding.advice));
    }
    out.line("");
  }
  const auto known = [](std::optional<std::size_t> count) {
    return count ? std::to_string(*count) : "unknown";
  };
  out.line(fmt::format("Nodes: {}\tTopics: {}\tPartitions: {}\tGroups: {}", known(found.nodes),
                       known(found.topics), known(found.partitions), known(found.groups)));
  out.line("Only the console checks for hot partitions, rebalance storms and missing commits.");
  const std::size_t critical = found.count(report::Severity::kCritical);
  const std::size_t warnings = found.count(report::Severity::kWarning);
  out.line(critical + warnings == 0 ? "Nothing that was checked needs attention."
                                    : fmt::format("Needs attention: {} critical, {}.", critical,
                                                  count_with_noun(warnings, "warning")));
}

Result<int> run_status(const CommonOptions& common, const StatusOptions& options) {
  for (const std::string& address : options.app_addresses) {
    WEIR_TRY(HttpEndpointOptions::parse(address));
  }
  StatusSubject subject;
  report::Diagnosis found{.sampled_at = system_clock().now()};
  if (const Status opened = open_status_subject(common, subject); opened.ok()) {
    found = read_status(*subject.view, options);
  } else if (exit_code(opened.error()) == kTimedOut) {
    found.findings = {report::unreachable_finding(opened.error())};
  } else {
    return opened.error();
  }
  Output out;
  if (common.format == Format::kJson) {
    report::Json json = report::diagnosis_json(found);
    json["uncheckedKinds"] = kKindsOverTime;
    out.line(report::json_text(json));
  } else {
    print_status(found, out);
  }
  if (!found.topics) {
    const auto cause =
        std::ranges::find(found.findings, "clusterUnreachable", &report::Finding::kind);
    return Error(Errc::kUnavailable,
                 fmt::format("the status of {} is unknown. {}", common.name(), cause->text));
  }
  const bool fails = found.count(report::Severity::kCritical) > 0 ||
                     (options.fail_on == "warning" && found.count(report::Severity::kWarning) > 0);
  return int{fails ? kRuntimeFailure : kOk};
}

int status_command(const CommonOptions& common, const StatusOptions& options) {
  const Result<int> code = run_status(common, options);
  return code.ok() ? *code : report(kProgram, code.error());
}

}  // namespace

void define_status_command(CommandLine& line) {
  auto [command, options] = line.add(
      line.root(),
      {"status",
       "Show what needs attention in the log and its applications",
       {"weir status", "weir status --bootstrap-server node1:9092 --fail-on critical"},
       "Exits with 0 if nothing needs attention, with 1 if something does, and with 4 if no server "
       "answers."},
      status_command);
  one_of(command.add_option("--fail-on", options.fail_on,
                            "The lowest severity for which the exit code is 1"),
         {"warning", "critical"})
      ->capture_default_str();
  repeatable(command.add_option("--app-address", options.app_addresses,
                                "The --http address of an application on another machine"),
             "HOST:PORT");
}

}  // namespace weir::cli
