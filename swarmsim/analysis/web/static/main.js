// @ts-check
// The entry point of an HTML report: opens the run whose data is embedded in the page.

import { find } from "./dom.js";
import { Model } from "./model.js";
import { Page } from "./page.js";

const reportData = JSON.parse(find("data").textContent);
new Page(new Model(reportData)).open(reportData.picture);
