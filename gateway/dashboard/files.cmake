# The files of the dashboard, as SERVED_NAME=PATH.
set(TROUPE_DASHBOARD_FILES)
foreach(name index.html style.css icon.svg notices.txt main.js gateway.js dom.js format.js parts.js
        history_chart.js ask_form.js tree.js cluster.js top.js problems.js actor.js search.js
        backlog.js backlog_parts.js work.js work_actions.js work_filter.js work_tables.js
        failed_jobs.js work_overview.js
        dialog.js work_batches.js listing.js work_ended.js work_pools.js work_schedules.js
        attempts.js batch.js job.js batch_start.js client_schedules.js)
  list(APPEND TROUPE_DASHBOARD_FILES ${name}=${CMAKE_CURRENT_LIST_DIR}/${name})
endforeach()

# Debian 12 and 13 both have this version. package.json pins the same one, for its types and for
# other systems.
set(chart_version 3.9.1)
find_file(TROUPE_CHART_JS chart.min.js
  PATHS /usr/share/javascript/chart.js ${PROJECT_SOURCE_DIR}/node_modules/chart.js/dist
  NO_DEFAULT_PATH NO_CMAKE_FIND_ROOT_PATH DOC "chart.min.js of Chart.js ${chart_version}")
set(chart_banner "")
if(EXISTS "${TROUPE_CHART_JS}")
  file(READ ${TROUPE_CHART_JS} chart_banner LIMIT 100)
endif()
if(chart_banner MATCHES "Chart.js v${chart_version}")
  list(APPEND TROUPE_DASHBOARD_FILES chart.min.js=${TROUPE_CHART_JS})
else()
  message(WARNING "Chart.js ${chart_version} was not found, so the dashboard will have no charts. "
    "Install libjs-chart.js, or run `npm ci`, or set TROUPE_CHART_JS to its chart.min.js.")
endif()
