// Requests to api/v1.

import { setToken, signIn, token } from "./credentials.js";
import { address } from "./router.js";

/** Longer than the server works on any request. */
const TIMEOUT_MS = 60000;
/** The overview takes about three seconds at most, and must not keep its verdict while the server hangs. */
const OVERVIEW_TIMEOUT_MS = 15000;

export class ApiError extends Error {
  /**
   * @param {string} message
   * @param {number} status 0 if there was no response.
   * @param {string[]} [methods] How to sign in.
   */
  constructor(message, status, methods = []) {
    super(message);
    this.status = status;
    this.methods = methods;
  }

  /** Whether the same request can succeed later. */
  get isTransient() {
    return this.status === 0 || this.status === 429 || this.status >= 502;
  }
}

/** @param {unknown} error */
export function asApiError(error) {
  return error instanceof ApiError ? error : new ApiError(String(error), 500);
}

/**
 * @param {string} method
 * @param {string} target
 * @param {{body?: object, signal?: AbortSignal, bearer?: string | null}} options
 * @returns {Promise<any>}
 */
async function send(method, target, { body, signal, bearer = token() }) {
  if (/(^|\/)\.\.?(\/|$)/.test(target.split("?")[0])) {
    throw new ApiError("A browser cannot ask for the name `.` or `..`. Use the `weir` command for it.", 400);
  }
  const headers = {
    ...(bearer && { Authorization: `Bearer ${bearer}` }),
    ...(body && { "Content-Type": "application/json" }),
  };
  const timeout = target === "overview" ? OVERVIEW_TIMEOUT_MS : TIMEOUT_MS;
  const limit = AbortSignal.any([AbortSignal.timeout(timeout), ...(signal ? [signal] : [])]);
  let response, source;
  try {
    response = await fetch(`api/v1/${target}`, { method, headers, body: JSON.stringify(body), signal: limit });
    source = await response.text();
  } catch {
    throw new ApiError("The console's server does not answer. Check that the program is running.", 0);
  }
  const json = response.headers.get("Content-Type")?.includes("json") ? JSON.parse(source) : null;
  if (response.ok && json) return json;
  throw new ApiError(json?.error ?? `The server answered with status ${response.status}.`, response.status,
    json?.methods);
}

/**
 * If the credentials are refused, waits until the user has signed in and tries again.
 * @param {string[]} path
 * @param {import("./router.js").Query} [query]
 * @param {AbortSignal} [signal]
 * @returns {Promise<any>}
 */
export async function get(path, query, signal) {
  for (;;) {
    const bearer = token();
    try {
      return await send("GET", address(path, query), { signal, bearer });
    } catch (error) {
      if (!(error instanceof ApiError) || error.status !== 401) throw error;
      if (bearer === token() || !token()) await signIn(error.methods, signal);
    }
  }
}

/**
 * @param {string[]} path
 * @param {object} body
 * @returns {Promise<any>}
 */
export async function post(path, body) {
  try {
    return await send("POST", address(path), { body });
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 0) throw error;
    throw new ApiError("The console's server did not answer, so the request may or may not have taken effect.", 0);
  }
}

/** @param {string} candidate A token, or the printed address that contains it. */
export async function signInWithToken(candidate) {
  const bearer = candidate.trim().replace(/^.*#token=/, "");
  if (!/^[!-~]+$/.test(bearer)) throw new ApiError("This is not a token. Copy it again.", 401);
  await send("GET", "info", { bearer });
  setToken(bearer);
}

/**
 * @param {string} user
 * @param {string} password
 */
export async function signInWithPassword(user, password) {
  setToken((await send("POST", "session", { body: { user, password }, bearer: null })).token);
}

export async function endSession() {
  await send("DELETE", "session", {});
}
