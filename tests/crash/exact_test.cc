#include "tests/crash/exact/workload.h"
#include "tests/crash/killed_process.h"
#include "tests/crash/support/impatient_backend.h"
#include "tests/support/captured_log.h"
#include "tests/support/size_of_run.h"
#include "tests/support/succeeds.h"

#include <weir/log/embedded_log.h>
#include <weir/runtime/testing/manual_clock.h>
#include <weir/runtime/testing/manual_executor.h>
#include <weir/runtime/testing/memory_file_system.h>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <csignal>
#include <tuple>

// With default settings and more keys than the record cache holds, stores equal a serial reference
// after any number of kills and power cuts.
namespace weir::crash::exact_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using testing::succeeds;

// The default record cache holds about 140,000 of these keys.
std::int64_t keys_of(const std::string& workload) {
  if (workload == "lanes") {
    return 20'000;
  }
  return workload == "word_count" && testing::is_full_run() ? 1'000'000 : 200'000;
}

class Exact : public ::testing::TestWithParam<std::tuple<std::string, std::string>> {
 protected:
  Exact() { fmt::print("WEIR_TEST_SEED={}\n", seed_); }

  const std::string name_ = std::get<0>(GetParam());
  const std::string guarantee_ = std::get<1>(GetParam());
  const Workload workload_ = make_workload(name_, keys_of(name_));
  const std::uint64_t seed_ = testing::seed_of_run();
  Rng rng_{seed_};
  int crashes_left_ = testing::rounds(20, 200);
};

class ExactKill : public Exact {
 protected:
  // Returns true if the process ran to its end.
  Result<bool> run_process(const std::string& folder) {
    KilledProcess process("crash_exact", {folder + "/data", name_, guarantee_}, folder + "/stderr");
    std::int64_t commits = rng_.between(1, 2);  // the first report is the start position
    bool is_drained = false;
    const auto count = [&](std::string_view line) {
      --commits;
      is_drained = line == "drained";
    };
    if (crashes_left_ > 0) {
      process.read(minutes(5), count, [&] { return commits <= 0; });
      process.read(milliseconds(rng_.below(150)), count);
    }
    if (crashes_left_ > 0 && !is_drained) {
      process.kill();
    }
    if (process.read(minutes(10), count) != KilledProcess::Pause::kEnded) {
      return Error(Errc::kTimedOut, "the process hangs");
    }
    const int status = process.wait();
    if (status != 0 && status != SIGKILL) {
      return Error(Errc::kInternal, "the process failed; see " + folder + "/stderr");
    }
    crashes_left_ -= status == SIGKILL ? 1 : 0;
    return status == 0;
  }

  Status run_directory() {
    std::string folder = ::testing::TempDir() + "weir-exact-XXXXXX";
    EXPECT_NE(::mkdtemp(folder.data()), nullptr);
    WEIR_TRY_ASSIGN(auto log, log::EmbeddedLog::open(folder + "/data"));
    WEIR_TRY(write_input(workload_, *log));
    WEIR_TRY(log->close());
    log.reset();
    for (bool done = false; !done;) {
      WEIR_TRY_ASSIGN(done, run_process(folder));
    }
    WEIR_TRY_ASSIGN(log, log::EmbeddedLog::open(folder + "/data"));
    WEIR_TRY(verify_results(workload_, workload_options(log->state_directory(), guarantee_), *log,
                            posix_file_system()));
    WEIR_TRY(log->close());
    return remove_tree(posix_file_system(), folder);
  }
};

TEST_P(ExactKill, StoresEqualTheReference) {
  while (crashes_left_ > 0) {
    ASSERT_TRUE(succeeds(run_directory()));
  }
}

class ExactPowerCut : public Exact {
 protected:
  Result<std::unique_ptr<log::EmbeddedLog>> open_log(FileSystem& files) {
    log::EmbeddedLogOptions options;
    options.files = &files;
    options.clock = &clock_;
    options.executor = &executor_;
    options.wal_file_bytes_max = 4U << 20U;
    options.wal_bytes_max = 16U << 20U;
    return log::EmbeddedLog::open("data", options);
  }

  Status run_app(testing::MemoryFileSystem& files) {
    WEIR_TRY_ASSIGN(const auto log, open_log(files));
    AppOptions options = workload_options(log->state_directory(), guarantee_);
    options.manual_stepping = true;
    ImpatientBackend backend(*log);
    App app(workload_.topology, options, backend, {clock_, files, executor_});
    WEIR_TRY(app.start());
    WEIR_TRY_ASSIGN(const auto watch, app.watch_drain());
    if (crashes_left_ > 0) {
      files.cut_power_at(rng_.below(static_cast<std::uint64_t>(150 + keys_of(name_) / 400)));
    }
    bool done = false;
    for (int step = 0; !done; ++step) {
      if (files.power_is_off() || step == 100'000) {
        return Error(Errc::kTimedOut, "the application did not reach the end of its input");
      }
      WEIR_TRY(app.run_once(Duration::zero()));
      executor_.run_ready();
      // An occasional long step starts the checkpoints.
      clock_.advance(milliseconds(rng_.chance(1, 20) ? 30'000 : 25));
      WEIR_TRY_ASSIGN(done, watch->done());
    }
    WEIR_TRY(app.stop(minutes(5)));
    return log->close();
  }

  Status run_disk() {
    testing::MemoryFileSystem files({.seed = rng_.next()});
    WEIR_TRY_ASSIGN(auto log, open_log(files));
    WEIR_TRY(write_input(workload_, *log));
    WEIR_TRY(log->close());
    log.reset();
    for (bool was_cut = true; was_cut;) {
      const Status ran = run_app(files);
      executor_.run_ready();
      was_cut = files.power_is_off();
      WEIR_TRY(was_cut ? Status() : ran);
      crashes_left_ -= was_cut ? 1 : 0;
      files.power_cut();
    }
    WEIR_TRY_ASSIGN(log, open_log(files));
    return verify_results(workload_, workload_options(log->state_directory(), guarantee_), *log,
                          files);
  }

  testing::ManualClock clock_;
  testing::ManualExecutor executor_{clock_};
};

TEST_P(ExactPowerCut, StoresEqualTheReferenceAndAreNeverRebuilt) {
  crashes_left_ = testing::rounds(5, 20);
  while (crashes_left_ > 0) {
    const testing::CapturedLog messages;
    ASSERT_TRUE(succeeds(run_disk())) << messages.text();
    ASSERT_EQ(messages.text().find("store is rebuilt"), std::string::npos) << messages.text();
  }
}

auto under_both_guarantees(const std::vector<std::string>& workloads) {
  return ::testing::Combine(::testing::ValuesIn(workloads),
                            ::testing::Values("at_least_once", "exactly_once_v2"));
}

// tests/apps/exact_test.py kills the programs word_count and averages themselves.
INSTANTIATE_TEST_SUITE_P(Workloads, ExactKill, under_both_guarantees({"regroup", "lanes"}));
INSTANTIATE_TEST_SUITE_P(Workloads, ExactPowerCut,
                         under_both_guarantees({"regroup", "lanes", "word_count", "averages"}));

}  // namespace
}  // namespace weir::crash::exact_test
