#include "apps/lib/main/replay_options.h"

#include "apps/lib/input/date_text.h"
#include "apps/lib/input/iso_time.h"

#include <weir/operators/internal/time_zone.h>
#include <weir/runtime/logger.h>

#include <CLI/CLI.hpp>

namespace weir::main_program {
namespace {

// An unknown zone is reported with the files.
Result<Timestamp> parse_bound(const std::string& text, const std::string& zone_name) {
  WEIR_TRY_ASSIGN(const Timestamp time, cli::parse_time(text));
  // Results are selected by their timestamps, so further digits would be ignored.
  if (const std::size_t mark = text.find_first_of(".,");
      mark != std::string::npos &&
      text.find_first_of("123456789", mark + 4) < text.find_first_not_of("0123456789", mark + 1)) {
    return Error(Errc::kInvalidArgument,
                 "the time is finer than a timestamp; use whole milliseconds");
  }
  const bool is_local =
      !zone_name.empty() && text.find('-') != std::string::npos && !cli::states_time_zone(text, "");
  const std::optional<internal::TimeZone> zone =
      is_local ? internal::TimeZone::load(zone_name) : std::nullopt;
  return zone.has_value() ? (zone->first_time_at(time / 1000) * 1000) + (time % 1000) : time;
}

CLI::Option* add_time_option(CLI::App& app, const std::string& name, Timestamp& time,
                             const std::string& zone, const std::string& help) {
  const auto parse = [&time, &zone, name](const std::string& text) {
    const Result<Timestamp> parsed = parse_bound(text, zone);
    if (!parsed.ok()) {
      throw CLI::ValidationError(name, parsed.error().message());
    }
    time = *parsed;
    constexpr Timestamp kYearMs = 365LL * 24 * 3600 * 1000;
    if (time > 0 && time < kYearMs && text == std::to_string(time)) {
      WEIR_WARN(
          "{} {} is a time in 1970, because a number means milliseconds; write a date as "
          "2026-03-02",
          name, text);
    }
  };
  return app.add_option_function<std::string>(name, parse, help)->type_name("TIME");
}

}  // namespace

void add_replay_options(CLI::App& app, ReplayFlags& flags, cli::StreamOptions& options,
                        const std::string& time_zone) {
  CLI::Option* const replay =
      app.add_flag("--replay", flags.replays,
                   "Run on the stored history of the input topics and print the results, without "
                   "changing anything")
          ->excludes("--read", "--load", "--follow", "--until-end", "--finish", "--partitions",
                     "--http", "--listen", "--server-config", "--cluster-id");
  app.add_option("--from-dir", options.from_dir,
                 "Read the input topics from a Kafka or Weir log directory, or from a bucket of "
                 "tiered topics, without modifying it")
      ->type_name("FOLDER|URL")
      ->excludes("--read", "--load", "--follow");
  add_time_option(app, "--from-time", flags.selection.times.from, time_zone,
                  "Print only the results from this event time on, such as 2026-03-02T09:00:00Z; "
                  "with --replay or --read");
  add_time_option(app, "--to-time", flags.selection.times.to, time_zone,
                  "Print only the results before this event time, and tables as of it");
  app.add_option("--print-store", flags.selection.store,
                 "Print the rows of this store, as of --to-time, instead of the results")
      ->type_name("NAME")
      ->excludes("--from-time");
  app.add_option("--why", flags.selection.why,
                 "Print each change of this key's state and the record that caused it, instead of "
                 "the results; with --replay or --read")
      ->type_name("KEY")
      ->excludes("--print-store", "--console");
  app.add_flag("--compare", flags.compares,
               "Print how the replay's results differ from the stored output topics, without those "
               "that the application still withholds; exit with 0 only if they do not")
      ->needs(replay)
      ->excludes("--from-dir", "--print-store", "--why", "--allow-loss");
  app.add_flag("--accept-loss", flags.accepts_loss,
               "Replay although input that the results need has been deleted")
      ->needs(replay);
  app.add_flag("--run-lanes", flags.runs_lanes,
               "Let a replay call the handlers of lanes, which may call other services")
      ->needs(replay);
}

}  // namespace weir::main_program
