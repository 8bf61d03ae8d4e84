// The programs of `scripts/bench ordinary`.
//
//   weir_ordinary JOB [OPTION]...       with the options of run_main()
//   weir_ordinary latency ARGUMENT...   see latency.h
#include "bench/ordinary/jobs.h"
#include "bench/ordinary/latency.h"

#include <weir/main.h>

#include <iostream>

int main(int argc, char** argv) {
  if (argc > 1 && std::string_view(argv[1]) == "latency") {
    return weir_ordinary::measure_latency({argv + 2, argv + argc});
  }
  weir_ordinary::Jobs jobs = weir_ordinary::plain::jobs();
  jobs.merge(weir_ordinary::special::jobs());
  jobs.merge(weir_ordinary::state::jobs());
  const auto job = jobs.find(argc > 1 ? argv[1] : "");
  if (job == jobs.end()) {
    std::cerr << "weir_ordinary: the first argument is no job; use one of";
    for (const auto& [name, build] : jobs) {
      std::cerr << ' ' << name;
    }
    std::cerr << '\n';
    return 2;
  }
  weir::StreamBuilder builder;
  job->second(builder);
  return weir::run_main(argc - 1, argv + 1, std::move(builder).build(), {.application_id = "job"});
}
