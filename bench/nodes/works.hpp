#pragma once

#include <string>

namespace troupe::bench {

/// What the command line says. catalog.hpp names the parts that each work has.
struct Arguments {
  std::string choice;
  std::string store;
  int count = 0;
  bool skips_later = false;  ///< see LaterWork
};

// Each prints its figures, and ends the program if the work went wrong.
void measure_batches(const Arguments& arguments);
void measure_client(const Arguments& arguments);
void measure_durable(const Arguments& arguments);
void measure_growth(const Arguments& arguments);
void measure_names(const Arguments& arguments);
void measure_saves(const Arguments& arguments);
void measure_stalls(const Arguments& arguments);
void measure_steering(const Arguments& arguments);

}  // namespace troupe::bench
