// A request that the user starts, and its outcome.

import { asApiError } from "./api.js";
import { redraw } from "./view.js";

/** @template T */
export class Action {
  isBusy = false;
  /** @type {T | null} */
  result = null;
  /** @type {import("./api.js").ApiError | null} */
  error = null;

  /**
   * Does nothing while an earlier request runs, so a double click writes once.
   * @param {() => Promise<T>} request
   */
  async run(request) {
    if (this.isBusy) return;
    this.isBusy = true;
    this.clear();
    try {
      this.result = await request();
    } catch (error) {
      this.error = asApiError(error);
    }
    this.isBusy = false;
    redraw();
  }

  clear() {
    this.result = null;
    this.error = null;
    redraw();
  }
}
