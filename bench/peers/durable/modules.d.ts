// The linter runs without the peers' packages, so it knows none of their types.
declare module "@dbos-inc/dbos-sdk";
declare module "@restatedev/restate-sdk";
declare module "bullmq";
declare module "cloudflare:workers";
declare module "graphile-worker";
declare module "node:*";
declare module "pg";
declare module "pg-boss";
