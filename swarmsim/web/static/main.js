// @ts-check
// Starts the page of a finished run.

import { find } from "./dom.js";
import { Model } from "./model.js";
import { Page } from "./page.js";

const reportData = JSON.parse(find("data").textContent);
new Page(new Model(reportData)).open(reportData.picture);
