#include "gateway/api/openapi.hpp"

#include <algorithm>
#include <utility>

#include "base/json/json.hpp"
#include "base/json/json_payload.hpp"
#include "base/version.hpp"
#include "gateway/api/identifiers.hpp"
#include "gateway/api/json_schemas.hpp"
#include "gateway/api/message_body.hpp"
#include "gateway/api/route.hpp"

namespace troupe::node::gateway {

namespace json = base::json;
using json::Value;

namespace {

using Object = Value::Object;
using List = Value::List;
using Way = JsonSchemas::Way;

/// What does not depend on the kinds.
constexpr std::string_view fixed_parts = R"({
"paths": {
  "/v1/topics/{topic}": {"get": {
    "operationId": "listen", "summary": "The messages of a topic, from now on",
    "parameters": [{"$ref": "#/components/parameters/topic"}, {"$ref": "#/components/parameters/timeout"}],
    "responses": {"200": {"$ref": "#/components/responses/Events"},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/topics/{topic}/{message}": {"post": {
    "operationId": "publish", "summary": "Publish a message",
    "parameters": [{"$ref": "#/components/parameters/topic"},
                   {"name": "message", "in": "path", "required": true, "schema": {"type": "string"}},
                   {"$ref": "#/components/parameters/timeout"}],
    "requestBody": {"required": true, "content": {"application/json": {
      "schema": {"type": "object", "additionalProperties": true}}}},
    "responses": {"202": {"$ref": "#/components/responses/Accepted"},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/events": {"get": {
    "operationId": "events", "summary": "Failures, dead letters and other events of the cluster",
    "parameters": [{"$ref": "#/components/parameters/timeout"}],
    "responses": {"200": {"$ref": "#/components/responses/Events"},
                  "default": {"$ref": "#/components/responses/Problem"}}}}},
"components": {
  "securitySchemes": {"token": {"type": "http", "scheme": "bearer",
                                "description": "From 'troupe keys token NAME'"}},
  "parameters": {
    "key": {"name": "key", "in": "path", "required": true,
            "schema": {"type": "string", "minLength": 1, "not": {"enum": [".", ".."]}}},
    "topic": {"name": "topic", "in": "path", "required": true,
              "schema": {"type": "string", "minLength": 1, "not": {"enum": [".", ".."]}}},
    "timeout": {"name": "timeout", "in": "query", "schema": {"type": "string", "default": "5s"}},
    "onceNumber": {"name": "Idempotency-Key", "in": "header",
                   "schema": {"type": "string", "pattern": "^\"?-?0*[1-9][0-9]*\"?$"},
                   "description": "An integer. Requests with the same key have the effect of one"},
    "once": {"name": "Idempotency-Key", "in": "header",
             "schema": {"type": "string", "minLength": 1, "maxLength": 255},
             "description": "Requests with the same key have the effect of one. Another body under a key gets 422"}},
  "responses": {
    "Accepted": {"description": "The mailbox or the topic has the message. It is not stored yet",
                 "content": {"application/json": {"schema": {
                   "type": "object", "required": ["outcome"],
                   "properties": {"outcome": {"type": "string", "enum": ["accepted"]}}}}}},
    "Events": {"description": "Server-sent events",
               "content": {"text/event-stream": {"schema": {"type": "string"}}}},
    "Problem": {"description": "Why there is no reply", "content": {"application/problem+json": {
      "schema": {
        "type": "object", "required": ["title", "status", "detail", "outcome", "code"],
        "properties": {
          "title": {"type": "string"}, "status": {"type": "integer"}, "detail": {"type": "string"},
          "outcome": {"type": "string", "enum": ["not_run", "may_have_run", "refusal"]},
          "code": {"type": "string"}}}}}}}}
})";

/// For the names that no kind describes: spawned actors, and pools of workers in other languages.
constexpr std::string_view open_parts = R"({
"paths": {
  "/v1/ask/{name}/{message}": {"post": {
    "operationId": "ask", "summary": "Ask any name",
    "parameters": [{"name": "name", "in": "path", "required": true, "schema": {"type": "string"}},
                   {"name": "message", "in": "path", "required": true, "schema": {"type": "string"}},
                   {"$ref": "#/components/parameters/timeout"}, {"$ref": "#/components/parameters/once"}],
    "requestBody": {"required": true, "content": {"application/json": {
      "schema": {"type": "object", "additionalProperties": true}}}},
    "responses": {"200": {"description": "The reply", "content": {"application/json": {"schema": {}}}},
                  "204": {"description": "It is handled, and its changes are stored"},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/send/{name}/{message}": {"post": {
    "operationId": "send", "summary": "Send to any name",
    "parameters": [{"name": "name", "in": "path", "required": true, "schema": {"type": "string"}},
                   {"name": "message", "in": "path", "required": true, "schema": {"type": "string"}},
                   {"$ref": "#/components/parameters/timeout"}, {"$ref": "#/components/parameters/once"}],
    "requestBody": {"required": true, "content": {"application/json": {
      "schema": {"type": "object", "additionalProperties": true}}}},
    "responses": {"202": {"$ref": "#/components/responses/Accepted"},
                  "default": {"$ref": "#/components/responses/Problem"}}}}}
})";

/// The prefix keeps these schemas apart from structs such as BatchStatus, also without its dot.
/// add_batches() defines the two that depend on the kinds.
constexpr std::string_view batch_parts = R"({
"paths": {
  "/v1/batches": {
    "post": {
      "operationId": "submitBatch", "summary": "Give jobs to a pool", "tags": ["batches"],
      "parameters": [{"$ref": "#/components/parameters/timeout"},
                     {"name": "Idempotency-Key", "in": "header", "schema": {"type": "string"},
                      "description": "The id of the batch"}],
      "requestBody": {"required": true, "content": {"application/json": {"schema": {
        "allOf": [{"$ref": "#/components/schemas/troupe.BatchJobs"},
                  {"$ref": "#/components/schemas/troupe.BatchOptions"}],
        "unevaluatedProperties": false}}}},
      "responses": {
        "202": {"description": "The jobs are stored",
          "headers": {"Location": {"description": "The path of the batch", "schema": {"type": "string"}}},
          "content": {"application/json": {"schema": {
            "type": "object", "required": ["next", "status", "was_over"], "properties": {
              "was_over": {"type": "boolean", "description": "This id had finished before, so no job runs"},
              "next": {"type": "string", "description": "`after` for the next part"},
              "status": {"$ref": "#/components/schemas/troupe.BatchStatus"}}}}}},
        "default": {"$ref": "#/components/responses/Problem"}}},
    "get": {
      "operationId": "listBatches", "summary": "A page of the batches, by id", "tags": ["batches"],
      "parameters": [{"name": "prefix", "in": "query", "schema": {"type": "string"}},
                     {"name": "after", "in": "query", "schema": {"type": "string"}},
                     {"$ref": "#/components/parameters/limit"}, {"$ref": "#/components/parameters/timeout"}],
      "responses": {
        "200": {"description": "The page", "content": {"application/json": {"schema": {
          "type": "object", "required": ["batches", "next"], "properties": {
            "batches": {"type": "array", "items": {"$ref": "#/components/schemas/troupe.BatchStatus"}},
            "next": {"type": "string", "description": "`after` for the next page; empty at the end"}}}}}},
        "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/batches/{id}": {"get": {
    "operationId": "showBatch", "summary": "The progress of a batch", "tags": ["batches"],
    "parameters": [{"$ref": "#/components/parameters/batch"}, {"$ref": "#/components/parameters/timeout"}],
    "responses": {"200": {"$ref": "#/components/responses/Batch"},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/batches/{id}/results": {"get": {
    "operationId": "readBatch", "summary": "A page of results, as their jobs have ended", "tags": ["batches"],
    "parameters": [{"$ref": "#/components/parameters/batch"}, {"$ref": "#/components/parameters/from"},
                   {"$ref": "#/components/parameters/limit"}, {"$ref": "#/components/parameters/timeout"},
                   {"name": "wait", "in": "query", "schema": {"type": "boolean"},
                    "description": "Waits up to a second for a result"}, {"$ref": "#/components/parameters/job"}],
    "responses": {"200": {"$ref": "#/components/responses/Results"},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/batches/{id}/replies": {"get": {
    "operationId": "readReplies", "summary": "A page of results, in the order of the messages", "tags": ["batches"],
    "parameters": [{"$ref": "#/components/parameters/batch"}, {"$ref": "#/components/parameters/from"},
                   {"$ref": "#/components/parameters/limit"}, {"$ref": "#/components/parameters/timeout"},
                   {"name": "wait", "in": "query", "schema": {"type": "boolean"},
                    "description": "Gives no result before the end of the batch, and waits up to a second for it"},
                   {"$ref": "#/components/parameters/job"}],
    "responses": {"200": {"$ref": "#/components/responses/Results"},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/batches/cancel": {"post": {
    "operationId": "cancelBatches", "summary": "Cancel the batches whose ids have a prefix", "tags": ["batches"],
    "parameters": [{"$ref": "#/components/parameters/timeout"}],
    "requestBody": {"required": true, "content": {"application/json": {"schema": {
      "type": "object", "required": ["prefix"], "additionalProperties": false, "properties": {
        "prefix": {"type": "string", "minLength": 1}, "dry_run": {"type": "boolean"}}}}}},
    "responses": {
      "200": {"description": "It is complete if `unanswered` and `unknown` are empty", "content": {"application/json": {
        "schema": {"type": "object", "required": ["batches", "jobs", "unanswered", "unknown"], "properties": {
          "batches": {"type": "array", "items": {"type": "string"}}, "jobs": {"type": "integer"},
          "unanswered": {"type": "array", "items": {"type": "string"}},
          "unknown": {"type": "array", "items": {"type": "string"}}}}}}},
      "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/batches/{id}/events": {"get": {
    "operationId": "followBatch", "summary": "The events result and status, and then end", "tags": ["batches"],
    "parameters": [{"$ref": "#/components/parameters/batch"}, {"$ref": "#/components/parameters/from"},
                   {"name": "Last-Event-ID", "in": "header", "schema": {"type": "integer"},
                    "description": "The last id that was read"}, {"$ref": "#/components/parameters/timeout"}],
    "responses": {"200": {"$ref": "#/components/responses/Events"},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/batches/{id}/cancel": {"post": {
    "operationId": "cancelBatch", "summary": "Cancel the jobs that have not ended", "tags": ["batches"],
    "parameters": [{"$ref": "#/components/parameters/batch"}, {"$ref": "#/components/parameters/timeout"}],
    "requestBody": {"required": true, "content": {"application/json": {
      "schema": {"$ref": "#/components/schemas/troupe.NoFields"}}}},
    "responses": {"200": {"$ref": "#/components/responses/Batch"},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/batches/{id}/retry": {"post": {
    "operationId": "retryBatch", "summary": "Give failed and cancelled jobs new attempts", "tags": ["batches"],
    "parameters": [{"$ref": "#/components/parameters/batch"}, {"$ref": "#/components/parameters/timeout"}],
    "requestBody": {"required": true, "content": {"application/json": {
      "schema": {"$ref": "#/components/schemas/troupe.NoFields"}}}},
    "responses": {"200": {"$ref": "#/components/responses/Batch"},
                  "default": {"$ref": "#/components/responses/Problem"}}}}},
"parameters": {
  "batch": {"name": "id", "in": "path", "required": true, "schema": {"type": "string"}},
  "from": {"name": "from", "in": "query", "schema": {"type": "integer", "minimum": 0}},
  "job": {"name": "job", "in": "query", "schema": {"type": "string"},
          "description": "The id of the job that reads, if a job does. So a deadlock is found"},
  "limit": {"name": "limit", "in": "query", "schema": {"type": "integer", "minimum": 0}}},
"responses": {
  "Results": {"description": "The page", "content": {"application/json": {"schema": {
    "type": "object", "required": ["results", "next", "is_over", "status"], "properties": {
      "results": {"type": "array", "items": {"$ref": "#/components/schemas/troupe.BatchResult"}},
      "next": {"type": "integer", "description": "`from` for the next page"},
      "is_over": {"type": "boolean", "description": "No result follows"},
      "status": {"$ref": "#/components/schemas/troupe.BatchStatus"}}}}}},
  "Batch": {"description": "The batch", "content": {"application/json": {
    "schema": {"$ref": "#/components/schemas/troupe.BatchStatus"}}}}},
"schemas": {
  "troupe.Time": {"anyOf": [
    {"type": "string", "format": "date-time"},
    {"type": "string", "pattern": "^[0-9]{4}-[0-9]{2}-[0-9]{2}([Tt ][0-9:.,]+([Zz]|[+-][0-9:]+))?$",
     "description": "A date alone means its midnight in UTC"}]},
  "troupe.BatchOptions": {"type": "object", "properties": {
    "id": {"type": "string", "description": "With an id, the request may be repeated"},
    "is_last": {"type": "boolean", "description": "False if another part follows"},
    "after": {"oneOf": [
      {"type": "string", "description": "`next` of the part before"},
      {"type": "array", "items": {"type": "string"}, "description": "The batches that must succeed first"}]},
    "delay": {"type": "string", "examples": ["1h"]},
    "start_at": {"anyOf": [{"$ref": "#/components/schemas/troupe.Time"}, {"type": "null"}],
                 "description": "Instead of a delay"},
    "start_within": {"type": ["string", "null"], "examples": ["24h"],
                     "description": "A job that has not begun so long after the start ends as not_started. Not 0"},
    "running_max": {"type": "integer", "minimum": 0, "maximum": 4294967295, "description": "0: no limit"},
    "attempts": {"type": "integer", "minimum": 0, "maximum": 4294967295},
    "free_stops": {"type": "boolean", "description": "A run that a drain or a shutdown stops uses no attempt"},
    "allow_unhosted": {"type": "boolean", "description": "The pool need not exist yet"},
    "backoff": {"type": "string", "examples": ["1s"]},
    "timeout": {"type": "string", "examples": ["10m"], "description": "For each attempt"},
    "priority": {"type": "integer", "minimum": -128, "maximum": 127},
    "key": {"type": "string"},
    "retention": {"type": "string", "examples": ["24h"]}}},
  "troupe.BatchStatus": {"type": "object",
    "required": ["id", "pool", "message", "size", "replied", "failed", "running", "is_closed",
                 "is_cancelled", "is_over", "failure", "created", "expires", "is_paused",
                 "progress_done", "progress_total", "failures", "start"],
    "properties": {
      "id": {"type": "string"}, "pool": {"type": "string"}, "message": {"type": "string"},
      "size": {"type": "integer"}, "replied": {"type": "integer"}, "failed": {"type": "integer"},
      "running": {"type": "integer"}, "is_closed": {"type": "boolean"},
      "is_cancelled": {"type": "boolean"}, "is_over": {"type": "boolean"},
      "failure": {"type": "string"}, "created": {"type": "string", "format": "date-time"},
      "expires": {"type": ["string", "null"], "format": "date-time"}, "is_paused": {"type": "boolean"},
      "progress_done": {"type": "integer", "description": "The sum over the running jobs"},
      "progress_total": {"type": "integer"},
      "failures": {"type": "array", "items": {"$ref": "#/components/schemas/troupe.JobFailures"},
                   "description": "Only showBatch and listBatches fill it"},
      "start": {"anyOf": [{"$ref": "#/components/schemas/troupe.BatchStart"}, {"type": "null"}]},
      "is_cut_short": {"type": "boolean", "description": "It was cancelled before its last part came"},
      "is_accepted": {"type": "boolean", "description": "See acceptBatch"}}},
  "troupe.BatchStart": {"type": "object",
    "required": ["state", "time", "deadline", "running_max", "awaited_count", "awaited"],
    "properties": {
      "state": {"type": "string", "enum": ["blocked", "scheduled", "started"]},
      "time": {"type": ["string", "null"], "format": "date-time"},
      "deadline": {"type": ["string", "null"], "format": "date-time", "description": "The end of start_within"},
      "running_max": {"type": "integer"},
      "awaited_count": {"type": "integer", "description": "The batches before it that have not succeeded"},
      "awaited": {"type": "array", "description": "Up to 20 of them", "items": {
        "type": "object", "required": ["id", "state"], "properties": {"id": {"type": "string"},
          "state": {"type": "string", "examples": ["working", "failed", "cancelled", "expired"]}}}}}},
  "troupe.BatchResult": {"type": "object", "required": ["position", "index", "id"], "properties": {
    "position": {"type": "integer"}, "index": {"type": "integer"},
    "id": {"type": "string", "description": "Of the job: BATCH/INDEX"},
    "reply": {"$ref": "#/components/schemas/troupe.BatchReply"},
    "warning": {"type": "string", "description": "Beside a reply, if processes of the job were cut off"},
    "reason": {"type": "string", "description": "Only a failure has it, and has no reply",
               "examples": ["refused", "attempts_used", "timed_out", "cancelled", "not_started"]},
    "why": {"type": "string"}, "code": {"type": "string", "description": "Of a refusal"}}}}
})";

/// The routes of job_routes.hpp, in the same form.
constexpr std::string_view job_parts = R"({
"paths": {
  "/v1/batches/{id}/pause": {"post": {
    "operationId": "pauseBatch", "summary": "Let no further job of a batch begin", "tags": ["batches"],
    "parameters": [{"$ref": "#/components/parameters/batch"}, {"$ref": "#/components/parameters/timeout"}],
    "requestBody": {"required": true, "content": {"application/json": {
      "schema": {"$ref": "#/components/schemas/troupe.NoFields"}}}},
    "responses": {"200": {"$ref": "#/components/responses/Batch"},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/batches/{id}/resume": {"post": {
    "operationId": "resumeBatch", "summary": "End the pause of a batch", "tags": ["batches"],
    "parameters": [{"$ref": "#/components/parameters/batch"}, {"$ref": "#/components/parameters/timeout"}],
    "requestBody": {"required": true, "content": {"application/json": {
      "schema": {"$ref": "#/components/schemas/troupe.NoFields"}}}},
    "responses": {"200": {"$ref": "#/components/responses/Batch"},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/batches/{id}/accept": {"post": {
    "operationId": "acceptBatch", "summary": "Let the batches behind it begin despite its failed jobs",
    "tags": ["batches"],
    "parameters": [{"$ref": "#/components/parameters/batch"}, {"$ref": "#/components/parameters/timeout"}],
    "requestBody": {"required": true, "content": {"application/json": {
      "schema": {"$ref": "#/components/schemas/troupe.NoFields"}}}},
    "responses": {"200": {"$ref": "#/components/responses/Batch"},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/batches/{id}/jobs/{index}": {"get": {
    "operationId": "showJob", "summary": "One job, with its attempts", "tags": ["batches"],
    "parameters": [{"$ref": "#/components/parameters/batch"}, {"$ref": "#/components/parameters/index"},
                   {"$ref": "#/components/parameters/timeout"}],
    "responses": {"200": {"description": "The job", "content": {"application/json": {
                    "schema": {"$ref": "#/components/schemas/troupe.JobStatus"}}}},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/batches/{id}/jobs/{index}/output": {"get": {
    "operationId": "readJobOutput", "summary": "The end of what a job's process prints", "tags": ["batches"],
    "parameters": [{"$ref": "#/components/parameters/batch"}, {"$ref": "#/components/parameters/index"},
                   {"name": "after", "in": "query", "schema": {"type": "string"},
                    "description": "The `next` of the last answer"},
                   {"$ref": "#/components/parameters/timeout"}],
    "responses": {"200": {"description": "What is new", "content": {"application/json": {
                    "schema": {"$ref": "#/components/schemas/troupe.JobOutput"}}}},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/batches/{id}/jobs/{index}/retry": {"post": {
    "operationId": "retryJob", "summary": "Give a job new attempts, or end its backoff", "tags": ["batches"],
    "parameters": [{"$ref": "#/components/parameters/batch"}, {"$ref": "#/components/parameters/index"},
                   {"$ref": "#/components/parameters/timeout"}],
    "requestBody": {"required": true, "content": {"application/json": {
      "schema": {"$ref": "#/components/schemas/troupe.NoFields"}}}},
    "responses": {"200": {"$ref": "#/components/responses/JobChange"},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/batches/{id}/jobs/{index}/cancel": {"post": {
    "operationId": "cancelJob", "summary": "Cancel one job", "tags": ["batches"],
    "parameters": [{"$ref": "#/components/parameters/batch"}, {"$ref": "#/components/parameters/index"},
                   {"$ref": "#/components/parameters/timeout"}],
    "requestBody": {"required": true, "content": {"application/json": {
      "schema": {"$ref": "#/components/schemas/troupe.NoFields"}}}},
    "responses": {"200": {"$ref": "#/components/responses/JobChange"},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/pools/{pool}/pause": {"post": {
    "operationId": "pausePool", "summary": "Let no further job of a pool begin", "tags": ["pools"],
    "parameters": [{"$ref": "#/components/parameters/pool"}, {"$ref": "#/components/parameters/timeout"}],
    "requestBody": {"required": true, "content": {"application/json": {
      "schema": {"$ref": "#/components/schemas/troupe.NoFields"}}}},
    "responses": {"200": {"$ref": "#/components/responses/PoolChange"},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/pools/{pool}/resume": {"post": {
    "operationId": "resumePool", "summary": "End the pause of a pool", "tags": ["pools"],
    "parameters": [{"$ref": "#/components/parameters/pool"}, {"$ref": "#/components/parameters/timeout"}],
    "requestBody": {"required": true, "content": {"application/json": {
      "schema": {"$ref": "#/components/schemas/troupe.NoFields"}}}},
    "responses": {"200": {"$ref": "#/components/responses/PoolChange"},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/pools/{pool}/limit": {"post": {
    "operationId": "limitPool", "summary": "Limit the jobs of a pool", "tags": ["pools"],
    "parameters": [{"$ref": "#/components/parameters/pool"}, {"$ref": "#/components/parameters/timeout"}],
    "requestBody": {"required": true, "content": {"application/json": {
      "schema": {"$ref": "#/components/schemas/troupe.PoolLimits"}}}},
    "responses": {"200": {"$ref": "#/components/responses/PoolChange"},
                  "default": {"$ref": "#/components/responses/Problem"}}}}},
"parameters": {
  "index": {"name": "index", "in": "path", "required": true, "schema": {"type": "integer", "minimum": 0}},
  "pool": {"name": "pool", "in": "path", "required": true, "schema": {"type": "string", "minLength": 1},
           "description": "A name, or a pattern such as render/*"}},
"responses": {
  "JobChange": {"description": "The order is stored", "content": {"application/json": {"schema": {
    "type": "object", "required": ["id", "is_changed", "state_before"], "properties": {
      "id": {"type": "string"}, "is_changed": {"type": "boolean"},
      "state_before": {"$ref": "#/components/schemas/troupe.JobState"}}}}}},
  "PoolChange": {"description": "What holds for the pool now", "content": {"application/json": {"schema": {
    "type": "object",
    "required": ["pool", "is_paused", "paused_since", "running_jobs_max", "jobs_per_second",
                 "is_changed", "is_known", "unanswered"],
    "properties": {
      "pool": {"type": "string"}, "is_paused": {"type": "boolean"},
      "paused_since": {"type": ["string", "null"], "format": "date-time"},
      "running_jobs_max": {"type": ["integer", "null"], "description": "Null: the program's value counts"},
      "jobs_per_second": {"type": ["number", "null"], "description": "Null: the program's value counts"},
      "is_changed": {"type": "boolean"},
      "is_known": {"type": "boolean", "description": "False if the name may be mistyped"},
      "unanswered": {"type": "array", "items": {"type": "string"},
                     "description": "Nodes that obey once they have read the store"}}}}}}},
"schemas": {
  "troupe.NoFields": {"type": "object", "additionalProperties": false},
  "troupe.PoolLimits": {"type": "object", "additionalProperties": false, "minProperties": 1, "properties": {
    "running_jobs_max": {"type": ["integer", "null"], "minimum": 0, "maximum": 4294967295, "description": "0: no limit"},
    "jobs_per_second": {"type": ["number", "null"], "minimum": 0, "description": "0: no limit"},
    "reset": {"type": "boolean", "description": "First goes back to the program's values"}}},
  "troupe.JobState": {"type": "string",
    "enum": ["waiting", "running", "failing", "paused", "succeeded", "failed", "cancelled", "scheduled", "blocked"]},
  "troupe.JobAttempt": {"type": "object",
    "required": ["number", "outcome", "node", "began", "ended", "why", "output", "is_before_retry"],
    "properties": {
      "number": {"type": "integer"},
      "outcome": {"type": "string", "examples": ["succeeded", "failed", "refused", "timed_out", "lost", "cancelled"]},
      "node": {"type": "string"}, "began": {"type": ["string", "null"], "format": "date-time"},
      "ended": {"type": "string", "format": "date-time"}, "why": {"type": "string"},
      "output": {"type": "string", "description": "The end of what its process has printed"},
      "is_before_retry": {"type": "boolean"}}},
  "troupe.JobOutput": {"type": "object",
    "required": ["parts", "next", "state", "is_over", "note", "unanswered"],
    "properties": {
      "parts": {"type": "array", "items": {"$ref": "#/components/schemas/troupe.OutputPart"}},
      "next": {"type": "string"}, "state": {"type": "string"}, "is_over": {"type": "boolean"},
      "note": {"type": "string", "description": "Why there is no output now"},
      "unanswered": {"type": "array", "items": {"type": "string"}}}},
  "troupe.OutputPart": {"type": "object",
    "required": ["attempt", "node", "is_first", "text", "skipped_bytes", "gap"],
    "properties": {
      "attempt": {"type": "integer"}, "node": {"type": "string"}, "is_first": {"type": "boolean"},
      "text": {"type": "string"}, "skipped_bytes": {"type": "integer"},
      "gap": {"type": "string", "description": "What is missing. Empty if nothing is"}}},
  "troupe.JobStatus": {"type": "object",
    "required": ["id", "state", "pool", "message", "key", "attempt", "attempts_max", "node", "began", "ended",
                 "next_time", "progress_done", "progress_total", "is_cancelled", "reason", "why", "code",
                 "attempts", "omitted_attempts", "checkpoint_bytes", "is_input_cut", "input", "reply"],
    "properties": {
      "id": {"type": "string", "description": "BATCH/INDEX"},
      "state": {"$ref": "#/components/schemas/troupe.JobState"},
      "pool": {"type": "string"}, "message": {"type": "string"}, "key": {"type": "string"},
      "attempt": {"type": "integer"}, "attempts_max": {"type": "integer", "description": "0: no limit"},
      "node": {"type": "string"}, "began": {"type": ["string", "null"], "format": "date-time"},
      "ended": {"type": ["string", "null"], "format": "date-time"},
      "next_time": {"type": ["string", "null"], "format": "date-time"},
      "progress_done": {"type": "integer"}, "progress_total": {"type": "integer"},
      "is_cancelled": {"type": "boolean", "description": "It is cancelled, but has not ended yet"},
      "reason": {"type": "string"}, "why": {"type": "string"},
      "code": {"type": "string", "description": "Of a refusal"},
      "attempts": {"type": "array", "items": {"$ref": "#/components/schemas/troupe.JobAttempt"},
                   "description": "The first one and the last four that have ended"},
      "omitted_attempts": {"type": "integer"}, "checkpoint_bytes": {"type": "integer"},
      "is_input_cut": {"type": "boolean"},
      "input": {"type": ["object", "null"], "additionalProperties": true,
                "description": "Its message. Null once it has succeeded"},
      "reply": {"anyOf": [{"$ref": "#/components/schemas/troupe.BatchReply"}, {"type": "null"}]}}},
  "troupe.JobFailures": {"type": "object",
    "required": ["text", "example", "job", "attempts", "jobs", "nodes", "last"],
    "properties": {
      "text": {"type": "string", "description": "With # for the numbers, if they differ"},
      "example": {"type": "string"}, "job": {"type": "string", "description": "The id of the example"},
      "attempts": {"type": "integer"},
      "jobs": {"type": "integer", "description": "Those that have failed for good"},
      "nodes": {"type": "array", "items": {"type": "object", "required": ["node", "count"], "properties": {
        "node": {"type": "string"}, "count": {"type": "integer"}}}},
      "last": {"type": "string", "format": "date-time"}}}}
})";

/// The routes of pool_json.hpp.
constexpr std::string_view pool_parts = R"({
"paths": {
  "/v1/pools": {"get": {
    "operationId": "listPools", "summary": "The counts of all pools", "tags": ["pools"],
    "parameters": [{"$ref": "#/components/parameters/timeout"}],
    "responses": {"200": {"description": "By name", "content": {"application/json": {
                    "schema": {"$ref": "#/components/schemas/troupe.PoolList"}}}},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/pools/{pool}": {"get": {
    "operationId": "showPool", "summary": "The counts of one pool", "tags": ["pools"],
    "parameters": [{"$ref": "#/components/parameters/pool"}, {"$ref": "#/components/parameters/timeout"}],
    "responses": {"200": {"description": "With age_ms, partial and missing_index", "content": {
                    "application/json": {"schema": {"$ref": "#/components/schemas/troupe.PoolCounts"}}}},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/pools/{pool}/retry": {"post": {
    "operationId": "retryPool", "summary": "One step of a retry of all failed jobs", "tags": ["pools"],
    "parameters": [{"$ref": "#/components/parameters/pool"}, {"$ref": "#/components/parameters/timeout"}],
    "requestBody": {"required": true, "content": {"application/json": {"schema": {
      "type": "object", "additionalProperties": false, "properties": {
        "failure": {"type": "string", "description": "A part of the text of a failed attempt"},
        "since": {"anyOf": [{"$ref": "#/components/schemas/troupe.Time"}, {"type": "null"}]},
        "until": {"anyOf": [{"$ref": "#/components/schemas/troupe.Time"}, {"type": "null"}]},
        "dry_run": {"type": "boolean"}, "after": {"type": "string"}}}}}},
    "responses": {"200": {"$ref": "#/components/responses/FailedJobsStep"},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/pools/{pool}/accept": {"post": {
    "operationId": "acceptPool", "summary": "One step of accepting all batches with failed jobs", "tags": ["pools"],
    "parameters": [{"$ref": "#/components/parameters/pool"}, {"$ref": "#/components/parameters/timeout"}],
    "requestBody": {"required": true, "content": {"application/json": {"schema": {
      "type": "object", "additionalProperties": false, "properties": {
        "dry_run": {"type": "boolean"}, "after": {"type": "string"}}}}}},
    "responses": {"200": {"$ref": "#/components/responses/FailedJobsStep"},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/failed-jobs": {"get": {
    "operationId": "listFailedJobs", "summary": "A page of the jobs that have failed for good", "tags": ["pools"],
    "parameters": [{"name": "pool", "in": "query", "schema": {"type": "string"}},
                   {"name": "failure", "in": "query", "schema": {"type": "string"}},
                   {"name": "since", "in": "query", "schema": {"type": "string", "format": "date-time"}},
                   {"name": "until", "in": "query", "schema": {"type": "string", "format": "date-time"}},
                   {"name": "after", "in": "query", "schema": {"type": "string"}},
                   {"$ref": "#/components/parameters/limit"}, {"$ref": "#/components/parameters/timeout"}],
    "responses": {"200": {"description": "Without their inputs and output", "content": {"application/json": {
                    "schema": {"$ref": "#/components/schemas/troupe.FailedJobs"}}}},
                  "default": {"$ref": "#/components/responses/Problem"}}}}},
"responses": {
  "FailedJobsStep": {"description": "The counts include the steps before", "content": {"application/json": {"schema": {
    "type": "object", "required": ["next", "total", "seen", "matched", "changed", "unknown"], "properties": {
      "next": {"type": "string", "description": "`after` for the next step. Empty after the last one"},
      "total": {"type": "integer"}, "seen": {"type": "integer"},
      "matched": {"type": "integer"}, "changed": {"type": "integer"},
      "unknown": {"type": "array", "items": {"type": "string"}}}}}}}},
"schemas": {
  "troupe.CountsGaps": {"type": "array", "description": "Why the counts may be too low", "items": {
    "type": "object", "required": ["code", "text"], "properties": {
      "code": {"type": "string", "examples": ["upgrade", "store", "counting", "node", "takeover"]}, "text": {"type": "string"}}}},
  "troupe.PoolCounts": {"type": "object",
    "required": ["pool", "waiting", "running", "failing", "paused", "scheduled", "blocked", "behind_failure",
                 "failed", "oldest_ms", "oldest_waiting_ms", "workers", "busy_workers", "typical_ms", "ended",
                 "is_paused", "quarantined"],
    "properties": {
      "pool": {"type": "string"}, "waiting": {"type": "integer"}, "running": {"type": "integer"},
      "failing": {"type": "integer", "description": "In backoff"},
      "paused": {"type": "integer", "description": "Their batch is. Those of a paused pool count as waiting"},
      "scheduled": {"type": "integer"}, "blocked": {"type": "integer"},
      "behind_failure": {"type": "integer", "description": "They count as blocked too"},
      "failed": {"type": "integer"}, "oldest_ms": {"type": "integer"}, "oldest_waiting_ms": {"type": "integer"},
      "workers": {"type": "integer"}, "busy_workers": {"type": "integer"}, "typical_ms": {"type": ["number", "null"]},
      "ended": {"type": "object", "additionalProperties": {"type": "integer"},
                "description": "By outcome, since the start of each node"},
      "is_paused": {"type": "boolean"}, "quarantined": {"type": "array", "items": {"type": "string"}},
      "age_ms": {"type": "integer"}, "missing_index": {"type": "string"},
      "partial": {"$ref": "#/components/schemas/troupe.CountsGaps"}}},
  "troupe.PoolList": {"type": "object", "required": ["pools", "age_ms", "partial", "missing_index"],
    "properties": {
      "pools": {"type": "array", "items": {"$ref": "#/components/schemas/troupe.PoolCounts"}},
      "age_ms": {"type": "integer"}, "missing_index": {"type": "string"},
      "partial": {"$ref": "#/components/schemas/troupe.CountsGaps"}}},
  "troupe.FailedJobs": {"type": "object", "required": ["jobs", "next", "unknown", "omitted"],
    "properties": {
      "jobs": {"type": "array", "items": {"$ref": "#/components/schemas/troupe.JobStatus"}},
      "next": {"type": "string"}, "unknown": {"type": "array", "items": {"type": "string"}},
      "omitted": {"type": "array", "items": {"type": "string"}}}}}
})";

/// The routes of schedule_routes.hpp.
constexpr std::string_view schedule_parts = R"({
"paths": {
  "/v1/schedules": {
    "post": {
      "operationId": "setSchedule", "summary": "Create or change a schedule", "tags": ["schedules"],
      "parameters": [{"$ref": "#/components/parameters/timeout"}],
      "requestBody": {"required": true, "content": {"application/json": {"schema": {
        "allOf": [{"$ref": "#/components/schemas/troupe.BatchJobs"},
                  {"$ref": "#/components/schemas/troupe.ScheduleOptions"}],
        "unevaluatedProperties": false}}}},
      "responses": {"200": {"$ref": "#/components/responses/ScheduleChange"},
                    "default": {"$ref": "#/components/responses/Problem"}}},
    "get": {
      "operationId": "listSchedules", "summary": "A page of the schedules, by name", "tags": ["schedules"],
      "parameters": [{"name": "prefix", "in": "query", "schema": {"type": "string"}},
                     {"name": "after", "in": "query", "schema": {"type": "string"}},
                     {"$ref": "#/components/parameters/limit"}, {"$ref": "#/components/parameters/timeout"}],
      "responses": {
        "200": {"description": "The page", "content": {"application/json": {"schema": {
          "type": "object", "required": ["schedules", "next", "unknown"], "properties": {
            "schedules": {"type": "array", "items": {"$ref": "#/components/schemas/troupe.ScheduleStatus"}},
            "next": {"type": "string", "description": "`after` for the next page; empty at the end"},
            "unknown": {"type": "array", "items": {"type": "string"}, "description": "What could not be read"}}}}}},
        "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/schedules/{name}": {"get": {
    "operationId": "showSchedule", "summary": "A schedule, with its runs and messages", "tags": ["schedules"],
    "parameters": [{"$ref": "#/components/parameters/schedule"}, {"$ref": "#/components/parameters/timeout"}],
    "responses": {"200": {"description": "The schedule", "content": {"application/json": {
                    "schema": {"$ref": "#/components/schemas/troupe.ScheduleStatus"}}}},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/schedules/{name}/run": {"post": {
    "operationId": "runSchedule", "summary": "Submit a batch of the schedule now", "tags": ["schedules"],
    "parameters": [{"$ref": "#/components/parameters/schedule"}, {"$ref": "#/components/parameters/timeout"}],
    "requestBody": {"required": true, "content": {"application/json": {
      "schema": {"$ref": "#/components/schemas/troupe.NoFields"}}}},
    "responses": {"200": {"$ref": "#/components/responses/ScheduleChange"},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/schedules/{name}/pause": {"post": {
    "operationId": "pauseSchedule", "summary": "Leave out the next occurrences", "tags": ["schedules"],
    "parameters": [{"$ref": "#/components/parameters/schedule"}, {"$ref": "#/components/parameters/timeout"}],
    "requestBody": {"required": true, "content": {"application/json": {
      "schema": {"$ref": "#/components/schemas/troupe.NoFields"}}}},
    "responses": {"200": {"$ref": "#/components/responses/ScheduleChange"},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/schedules/{name}/resume": {"post": {
    "operationId": "resumeSchedule", "summary": "End the pause of a schedule", "tags": ["schedules"],
    "parameters": [{"$ref": "#/components/parameters/schedule"}, {"$ref": "#/components/parameters/timeout"}],
    "requestBody": {"required": true, "content": {"application/json": {
      "schema": {"$ref": "#/components/schemas/troupe.NoFields"}}}},
    "responses": {"200": {"$ref": "#/components/responses/ScheduleChange"},
                  "default": {"$ref": "#/components/responses/Problem"}}}},
  "/v1/schedules/{name}/remove": {"post": {
    "operationId": "removeSchedule", "summary": "Remove a schedule. Its batches stay", "tags": ["schedules"],
    "parameters": [{"$ref": "#/components/parameters/schedule"}, {"$ref": "#/components/parameters/timeout"}],
    "requestBody": {"required": true, "content": {"application/json": {
      "schema": {"$ref": "#/components/schemas/troupe.NoFields"}}}},
    "responses": {"200": {"$ref": "#/components/responses/ScheduleChange"},
                  "default": {"$ref": "#/components/responses/Problem"}}}}},
"parameters": {
  "schedule": {"name": "name", "in": "path", "required": true, "schema": {"type": "string", "minLength": 1}}},
"responses": {
  "ScheduleChange": {"description": "The order is stored", "content": {"application/json": {"schema": {
    "type": "object", "required": ["is_new", "is_changed", "status"], "properties": {
      "is_new": {"type": "boolean"}, "is_changed": {"type": "boolean"},
      "status": {"$ref": "#/components/schemas/troupe.ScheduleStatus"}}}}}}},
"schemas": {
  "troupe.ScheduleOptions": {"type": "object", "required": ["name", "cron"], "properties": {
    "name": {"type": "string", "minLength": 1},
    "cron": {"type": "string", "examples": ["0 3 * * *"]},
    "zone": {"type": "string", "examples": ["UTC", "Europe/Berlin"]},
    "attempts": {"type": "integer", "minimum": 0, "maximum": 4294967295},
    "free_stops": {"type": "boolean", "description": "A run that a drain or a shutdown stops uses no attempt"},
    "allow_unhosted": {"type": "boolean", "description": "The pool need not exist yet"},
    "backoff": {"type": "string", "examples": ["1s"]},
    "timeout": {"type": "string", "examples": ["10m"], "description": "For each attempt"},
    "priority": {"type": "integer", "minimum": -128, "maximum": 127},
    "key": {"type": "string"},
    "retention": {"type": "string", "examples": ["7d"]},
    "start_within": {"type": ["string", "null"], "examples": ["1h"]},
    "running_max": {"type": "integer", "minimum": 0, "maximum": 4294967295, "description": "0: no limit"},
    "overlap": {"type": "boolean", "description": "A run begins although the last one is not over"}}},
  "troupe.ScheduleStatus": {"type": "object",
    "required": ["name", "cron", "zone", "pool", "message", "attempts", "backoff", "timeout", "priority", "key",
                 "retention", "start_within", "running_max", "overlap", "size", "is_paused", "next_time",
                 "skipped", "created", "runs", "free_stops"],
    "properties": {
      "name": {"type": "string"}, "cron": {"type": "string"}, "zone": {"type": "string"},
      "pool": {"type": "string"}, "message": {"type": "string"}, "attempts": {"type": "integer"},
      "backoff": {"type": "string"}, "timeout": {"type": "string"}, "priority": {"type": "integer"},
      "key": {"type": "string"}, "retention": {"type": "string"}, "start_within": {"type": ["string", "null"]},
      "running_max": {"type": "integer"}, "overlap": {"type": "boolean"}, "free_stops": {"type": "boolean"},
      "size": {"type": "integer", "description": "The jobs of each batch"}, "is_paused": {"type": "boolean"},
      "next_time": {"type": ["string", "null"], "format": "date-time"},
      "skipped": {"type": "integer", "description": "The occurrences since it last submitted one"},
      "created": {"type": "string", "format": "date-time"},
      "runs": {"type": "array", "items": {"$ref": "#/components/schemas/troupe.ScheduleRun"},
               "description": "The latest first"},
      "check": {"anyOf": [{"$ref": "#/components/schemas/troupe.ScheduleCheck"}, {"type": "null"}],
                "description": "Only showSchedule and listSchedules have it"},
      "messages": {"type": ["array", "null"], "items": {"type": ["object", "null"], "additionalProperties": true},
                   "description": "Only showSchedule has it. Null if the key may not submit them"}}},
  "troupe.ScheduleCheck": {"type": "object", "required": ["name", "trouble", "why", "batch", "runs"],
    "properties": {
      "name": {"type": "string"}, "why": {"type": "string"}, "batch": {"type": "string"},
      "trouble": {"type": "string", "examples": ["", "late", "skipped", "failed", "refused", "stage_failed"]},
      "runs": {"type": "array", "items": {"$ref": "#/components/schemas/troupe.RunStages"}}}},
  "troupe.RunStages": {"type": "object", "required": ["batch", "count", "open", "failed", "is_partial", "stages"],
    "properties": {
      "batch": {"type": "string"}, "count": {"type": "integer"}, "open": {"type": "integer"},
      "failed": {"type": "integer"}, "is_partial": {"type": "boolean"},
      "stages": {"type": "array", "items": {"$ref": "#/components/schemas/troupe.RunStage"}}}},
  "troupe.RunStage": {"type": "object", "required": ["id", "to", "state", "size", "replied", "failed", "why"],
    "properties": {
      "id": {"type": "string"}, "to": {"type": "string", "description": "Its pool"}, "state": {"type": "string"},
      "size": {"type": "integer"}, "replied": {"type": "integer"}, "failed": {"type": "integer"},
      "why": {"type": "string"}, "is_expired": {"type": "boolean"}}},
  "troupe.ScheduleRun": {"type": "object",
    "required": ["due", "outcome", "batch", "why", "ended", "is_run_by_operator"],
    "properties": {
      "due": {"type": "string", "format": "date-time"},
      "outcome": {"type": "string",
                  "examples": ["working", "succeeded", "failed", "cancelled", "skipped", "refused", "unknown"]},
      "batch": {"type": "string", "description": "Its id. Empty if it was skipped"}, "why": {"type": "string"},
      "ended": {"type": ["string", "null"], "format": "date-time"}, "is_run_by_operator": {"type": "boolean"}}}}
})";

Value component(const std::string& path) {
  return Object{{"$ref", "#/components/" + path}};
}

Value json_content(Value schema) {
  return Object{{"application/json", Object{{"schema", std::move(schema)}}}};
}

/// One route of a kind.
struct PathItem {
  std::string verb;
  const control::KindRow* kind;
  const control::MessageRow* message;
  std::string id{};

  [[nodiscard]] bool is_pattern() const { return kind->kind.ends_with("/*"); }
  [[nodiscard]] std::string stem() const {
    return kind->kind.substr(0, kind->kind.size() - (is_pattern() ? 2 : 0));
  }
  [[nodiscard]] std::string identifier(const std::string& infix) const {
    return identifier_of(verb + "/" + stem() + infix + message->name);
  }
};

std::vector<PathItem> operations_of(const std::vector<control::KindRow>& kinds) {
  std::vector<PathItem> all;
  for (const control::KindRow& kind : kinds) {
    for (const control::MessageRow& message : kind.messages) {
      all.push_back({"ask", &kind, &message});
      if (kind.kind != control::actor_name) {
        all.push_back({"send", &kind, &message});
      }
    }
  }
  // Generated clients rely on the plain ids. So only those that collide get another one, and only
  // after all plain ones are given out. `counter` goes before `counter/*`.
  Identifiers ids;
  for (const bool is_pattern : {false, true}) {
    for (PathItem& one : all) {
      if (one.is_pattern() == is_pattern && ids.take(one.identifier("/"))) {
        one.id = one.identifier("/");
      }
    }
  }
  for (PathItem& one : all) {
    if (one.id.empty()) {
      one.id = ids.take_fresh(one.identifier(one.is_pattern() ? "/by_key/" : "/"));
    }
  }
  return all;
}

Value::Field success_of(const PathItem& operation, const JsonSchemas& schemas) {
  const std::string& reply = operation.message->reply;
  if (operation.verb == "send") {
    return {"202", component("responses/Accepted")};
  }
  if (reply.empty()) {
    return {"204", Object{{"description", "It is handled, and its changes are stored"}}};
  }
  if (json::is_stream(operation.kind->structs, reply)) {
    return {"200", component("responses/Events")};
  }
  return {"200", Object{{"description", "The reply"},
                        {"content", json_content(schemas.of(*operation.kind, reply, Way::reply))}}};
}

Value::Field path_of(const PathItem& operation, const JsonSchemas& schemas) {
  const control::KindRow& kind = *operation.kind;
  const control::MessageRow& message = *operation.message;
  List parameters{component("parameters/timeout")};
  if (operation.is_pattern()) {
    parameters.push_back(component("parameters/key"));
  }
  if (!message.once.empty() && !json::has_text_id(kind.structs, message.name, message.once)) {
    parameters.push_back(component("parameters/onceNumber"));
  } else if (message.is_idempotent || !message.once.empty()) {
    parameters.push_back(component("parameters/once"));
  }
  const Object body{{"required", true},
                    {"content", json_content(schemas.of(kind, message.name, Way::request))}};
  const Object post{
      {"operationId", operation.id},
      {"summary", operation.verb == "ask" ? "Ask " + kind.kind + " with " + message.name
                                          : "Send " + message.name + " to " + kind.kind},
      {"tags", List{kind.kind}},
      {"parameters", std::move(parameters)},
      {"requestBody", body},
      {"responses",
       Object{success_of(operation, schemas), {"default", component("responses/Problem")}}}};
  return {"/v1/" + operation.verb + "/" + url_encoded(operation.stem()) +
              (operation.is_pattern() ? "/{key}/" : "/") + url_encoded(message.name),
          Object{{"post", post}}};
}

Value schema_of_jobs(Value pool, Value message, Value fields) {
  const Object messages{{"type", "array"}, {"items", std::move(fields)}};
  return Object{
      {"type", "object"},
      {"required", List{"pool", "message", "messages"}},
      {"properties",
       Object{{"pool", std::move(pool)}, {"message", std::move(message)}, {"messages", messages}}}};
}

/// A description does not tell a pool from an actor, so each name with a fitting message counts.
void add_batches(const std::vector<control::KindRow>& kinds, const JsonSchemas& types,
                 Object& paths, Object& components) {
  List jobs;
  List replies;
  List described;
  for (const control::KindRow& kind : kinds) {
    for (const control::MessageRow& message : kind.messages) {
      if (kind.kind == control::actor_name || kind.kind.ends_with("/*") ||
          !may_be_job(kind, message)) {
        continue;
      }
      jobs.push_back(schema_of_jobs(Object{{"const", kind.kind}}, Object{{"const", message.name}},
                                    types.of(kind, message.name, Way::request)));
      if (std::ranges::count(described, Value{kind.kind}) == 0) {
        described.emplace_back(kind.kind);
      }
      Value reply = message.reply.empty() ? Value{Object{{"type", "null"}}}
                                          : types.of(kind, message.reply, Way::reply);
      if (std::ranges::find(replies, reply) == replies.end()) {
        replies.push_back(std::move(reply));
      }
    }
  }
  // Any other name may be a pool of a pattern, of workers in other languages, or of a later day.
  const Object text{{"type", "string"}};
  Object other = text;
  if (!described.empty()) {
    other.push_back({"not", Object{{"enum", std::move(described)}}});
  }
  jobs.push_back(
      schema_of_jobs(other, text, Object{{"type", "object"}, {"additionalProperties", true}}));
  replies.emplace_back(Object{});
  Object schemas = types.components();
  schemas.push_back({"troupe.BatchJobs", Object{{"oneOf", std::move(jobs)}}});
  schemas.push_back({"troupe.BatchReply", Object{{"anyOf", std::move(replies)}}});
  components.push_back({"schemas", std::move(schemas)});

  static const List fixed{json::parse_json(batch_parts).value(),
                          json::parse_json(job_parts).value(), json::parse_json(pool_parts).value(),
                          json::parse_json(schedule_parts).value(),
                          json::parse_json(open_parts).value()};
  const auto extend = [](Object& fields, const std::string& name) {
    for (const Value& parts : fixed) {
      if (const Value* more = parts.find(name)) {
        fields.insert(fields.end(), more->object()->begin(), more->object()->end());
      }
    }
  };
  extend(paths, "paths");
  for (Value::Field& group : components) {
    extend(std::get<Object>(group.value.data), group.name);
  }
}

}  // namespace

std::string openapi_document(const std::string& cluster, const std::vector<control::KindRow>& kinds,
                             bool has_keys) {
  static const Value fixed = json::parse_json(fixed_parts).value();
  Object paths = *fixed.find("paths")->object();
  Object components = *fixed.find("components")->object();
  const JsonSchemas schemas{kinds};
  for (const PathItem& operation : operations_of(kinds)) {
    paths.push_back(path_of(operation, schemas));
  }
  add_batches(kinds, schemas, paths, components);
  const Object document{{"openapi", "3.1.0"},
                        {"info", Object{{"title", cluster}, {"version", base::version}}},
                        // Beside the document, wherever a proxy has put that.
                        {"servers", List(1, Object{{"url", "."}})},
                        {"security", List(has_keys ? 1 : 0, Object{{"token", List{}}})},
                        {"paths", std::move(paths)},
                        {"components", std::move(components)}};
  return json::to_json(document, json::JsonStyle::indented);
}

}  // namespace troupe::node::gateway
