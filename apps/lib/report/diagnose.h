#pragma once

#include "apps/lib/report/application_survey.h"
#include "apps/lib/report/dead_letter_index.h"
#include "apps/lib/report/diagnosis.h"
#include "apps/lib/report/finding_history.h"
#include "apps/lib/report/log_reporter.h"

namespace weir::report {

// What reads one log. These objects cache their readings and compare them, so keep them between calls.
struct DiagnosisSources {
  LogReporter& log;
  ApplicationCache& applications;
  DeadLetterIndex& dead_letters;
  FindingHistory& history;
};

// What the reader may know about. The default is everything.
struct DiagnosisReader {
  Visibility log = {};
  Visibility::Filter dead_letters = [](const std::string&) { return true; };  // by topic
  ApplicationReader applications = {};
};

enum class DiagnosisPace {
  kPolled,  // about three seconds; what is slower is ready for a later call
  kOnce,    // about ten seconds at most
};

// Gathers all findings: those of the nodes, disks, bucket, topics and groups, of the applications
// and their sessions, and of the dead letters. What cannot be read in time is a finding too.
Diagnosis diagnose(const DiagnosisSources& sources, const DiagnosisReader& reader,
                   DiagnosisPace pace);

}  // namespace weir::report
